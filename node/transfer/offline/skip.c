/* The state is a pure function of the log, so a command that fails on an intact state fails on every node. Only such a command
 * can be skipped: no replica has applied it, and replicas stay equal. The trial runs in a child process, because the command
 * may crash it. */
#include "node/transfer/offline/skip.h"
#include "node/transfer/offline/audit.h"

#include "node/transfer/offline/folder.h"
#include "node/transfer/offline/recover.h"
#include "replication/offline.h"
#include "store/store.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

/* Shared with the child. */
struct outcome {
    struct store_trial trial;
    int status; /* of applying */
    struct err_detail e;
};

static int trial_run(const char *data, struct outcome *o)
{
    struct store *s = NULL;
    int rc = store_open(data, &(struct store_options){0}, &s, &o->e);
    if (rc == 0)
        rc = replication_log_try(data, s, &o->trial, &o->status, &o->e);
    store_close(&s);
    return rc;
}

static bool is_crash(int signal)
{
    return signal == SIGABRT || signal == SIGSEGV || signal == SIGFPE || signal == SIGILL;
}

/* 0: *why_r says how o->trial's command fails, or is NULL when none does. */
static int failure_find(const char *data, struct outcome *o, const char **why_r)
{
    int how;
    pid_t child = fork();
    if (child == 0)
        _exit(trial_run(data, o) != 0);
    if (child < 0 || waitpid(child, &how, 0) != child)
        return err_set(&o->e, ERR_IO, "cannot start the trial replay of the log: %s", strerror(errno));
    if (WIFSIGNALED(how)) {
        *why_r = strsignal(WTERMSIG(how));
        return o->trial.running && is_crash(WTERMSIG(how))
                   ? 0
                   : err_set(&o->e, ERR_IO, "the trial replay of the log was killed: %s", *why_r);
    }
    if (WEXITSTATUS(how) != 0)
        return ERR_IO;
    *why_r = o->status ? err_text(o->status) : NULL;
    if (o->status == 0 || o->status == ERR_CORRUPT || o->status == ERR_PROTOCOL)
        return 0;
    return err_set(&o->e, o->status, "applying the log fails for a local reason, which skipping does not fix: %s",
                   *why_r);
}

static int state_verify(const char *data, struct err_detail *e)
{
    struct err_detail found = {""};
    int rc = store_check_files(data, false, NULL, &found);
    if (rc == ERR_CORRUPT)
        return err_set(e, rc, "this node's metadata store is corrupt (%s): start maild, which rebuilds it", found.text);
    return rc ? err_set(e, rc, "%s", found.text) : 0;
}

static int skip_record(const char *data, struct outcome *o)
{
    struct store *s = NULL;
    int rc = store_open(data, &(struct store_options){0}, &s, &o->e);
    if (rc == 0)
        rc = store_skip_add(s, &o->trial.command, &o->e);
    store_close(&s);
    return rc;
}

/* Returns 0, RECOVER_SHOWN or an error. */
static int skip(const struct config *c, const char *which, struct outcome *o)
{
    char name[48];
    const char *why = NULL;
    int rc = state_verify(c->data, &o->e);
    if (rc || (rc = failure_find(c->data, o, &why)) != 0)
        return rc;
    if (!why && which)
        return err_set(&o->e, ERR_NOTFOUND, "no command in this node's log fails, so %s is not skipped", which);
    if (!why) {
        puts("No command in this node's log fails. Nothing was changed.");
        return 0;
    }
    snprintf(name, sizeof name, "%llu.%u", (unsigned long long)o->trial.command.index, o->trial.command.place);
    if (!which) {
        printf(
            "Command %s (%s) fails: %s.\nNothing was changed. To skip it, run this on every node that stops there:\n\n"
            "    maild skip %s --config %s\n",
            name, o->trial.operation, why, name, c->path);
        return RECOVER_SHOWN;
    }
    if (strcmp(which, name) != 0)
        return err_set(&o->e, ERR_INVALID, "the first command that fails on this node is %s, not %s", name, which);
    if ((rc = skip_record(c->data, o)) == 0)
        printf("Command %s (%s) is skipped from now on. Start maild; when all nodes run, check them with mailctl "
               "verify.\n",
               name, o->trial.operation);
    if (rc == 0 && strcmp(o->trial.operation, "upkeep") == 0)
        puts("Background maintenance proposed it, and will again: first set `maintenance = no` under [store] on every "
             "node.");
    return rc;
}

int skip_command(const struct config *c, const char *which)
{
    if (folder_take(c->data))
        return 1;
    struct outcome *o = mmap(NULL, sizeof *o, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (o == MAP_FAILED) {
        perror("maild: mmap");
        return 1;
    }
    int rc = skip(c, which, o);
    if (rc < 0)
        fprintf(stderr, "maild: %s\n", o->e.text);
    else if (which)
        offline_audit(c, "maild skip", which);
    munmap(o, sizeof *o);
    return rc < 0 ? RECOVER_REFUSED : rc;
}
