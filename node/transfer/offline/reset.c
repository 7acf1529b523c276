/* What made this node a member goes into a folder beside, and can be put back from there; the bodies stay, as whoever
 * joins anew need not fetch those again. */
#include "node/mailbox/search/texts/texts.h"
#include "node/transfer/offline/folder.h"
#include "node/transfer/offline/recover.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

/* In this order: a reset that ended between two of them leaves a node that does not start, and can be reset again. The
 * mark last: beside it no other log is taken for this node's own. */
static const char *const parts[] = {"raft", "held", "state",      "state.incoming", "state.damaged",
                                    "node", "skip", "recovering", "raft.mark"};

static int failed(const char *what, const char *path)
{
    fprintf(stderr, "maild: %s %s: %s\n", what, path, strerror(errno));
    return RECOVER_REFUSED;
}

static int parts_move(const char *data, const char *to)
{
    char old[FOLDER_PATH_SIZE], new[FOLDER_PATH_SIZE];
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        if (rename(folder_path(old, data, parts[i]), folder_path(new, to, parts[i])) && errno != ENOENT)
            return failed("cannot move", old);
    }
    sync();
    return RECOVER_DONE;
}

int reset_command(const struct config *c, bool yes)
{
    char to[4200];
    time_t now = time(NULL);
    struct tm tm;
    if (folder_take(c->data))
        return RECOVER_REFUSED;
    if (!yes) {
        printf(
            "A reset ends the cluster membership of %s, and moves its metadata, log and identity to a new directory\n"
            "in %s. Message bodies are kept.\n"
            "Reset a node only if the cluster is healthy without it. Nothing was changed. To proceed, run:\n\n"
            "    maild reset --config %s --yes\n",
            c->name, c->data, c->path);
        return RECOVER_SHOWN;
    }
    size_t n = (size_t)snprintf(to, sizeof to - 20, "%s/before-reset-", c->data);
    gmtime_r(&now, &tm);
    strftime(to + n, sizeof to - n, "%Y%m%dT%H%M%SZ", &tm);
    if (mkdir(to, 0700) && errno != EEXIST)
        return failed("cannot create", to);
    texts_remove(c->data); /* another cluster has other mailboxes of the same numbers */
    if (parts_move(c->data, to))
        return RECOVER_REFUSED;
    printf("%s is ready to rejoin: run mailctl node add on a member, then the command that it prints\n"
           "here (without merlion-setup: maild join). Its old data is in\n"
           "%s\n"
           "and can be removed once the cluster is healthy.\n",
           c->name, to);
    return RECOVER_DONE;
}
