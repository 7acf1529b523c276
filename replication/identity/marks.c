/* Files of DIR/node that say something by being there:
 *   alone      the others are lost, and to be removed        given-up      this node is one of the lost
 *   recovered  the cluster was recovered or restored on this node
 *   token-XXXXX  this node joined with the token of that public name
 *   token        there is such a mark
 *   duplicate  this member was found running from another data directory
 *   torn-log   the end of the Raft log was damaged, and no leader has refilled it yet */
#include "replication/identity/internal.h"

#include "base/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { TOKEN_MARK_SIZE = 16 };

static int mark_set(const char *data_dir, const char *mark, struct slice text, struct err_detail *e)
{
    int dir = identity_dir_open(data_dir, true, e);
    if (dir < 0)
        return dir;
    int rc = identity_dir_write(dir, mark, text, e);
    close(dir);
    return rc;
}

bool identity_is_marked(const char *data_dir, const char *mark)
{
    struct err_detail e;
    int dir = identity_dir_open(data_dir, false, &e);
    bool is = dir >= 0 && faccessat(dir, mark, F_OK, 0) == 0;
    if (dir >= 0)
        close(dir);
    return is;
}

static void mark_clear(const char *data_dir, const char *mark)
{
    struct err_detail e = {""};
    int dir = identity_dir_open(data_dir, false, &e);
    if (dir < 0 || (unlinkat(dir, mark, 0) != 0 && errno != ENOENT) || fsync(dir) != 0)
        log_event(LOG_WARN, "cannot remove a file of node/", LOG_S("file", mark),
                  LOG_S("why", dir < 0 ? e.text : strerror(errno)));
    if (dir >= 0)
        close(dir);
}

int identity_alone_set(const char *data_dir, struct err_detail *e)
{
    int rc = mark_set(data_dir, "recovered", SLICE_LITERAL("the cluster was recovered or restored here\n"), e);
    return rc ? rc : mark_set(data_dir, "alone", SLICE_LITERAL("the other members are lost\n"), e);
}

bool identity_recovered(const char *data_dir)
{
    return identity_is_marked(data_dir, "recovered");
}

/* A recovery writes `lost`, and a restore does not. */
bool identity_has_joined(const char *data_dir)
{
    return !identity_is_first(data_dir) && (!identity_recovered(data_dir) || identity_is_marked(data_dir, "lost"));
}

static const char *token_mark(const struct identity_token *t, char mark_r[TOKEN_MARK_SIZE])
{
    (void)snprintf(mark_r, TOKEN_MARK_SIZE, "token-%.*s", TOKEN_NAME_N, t->secret);
    return mark_r;
}

void identity_token_keep(const char *data_dir, const struct identity_token *t)
{
    char mark[TOKEN_MARK_SIZE];
    (void)mark_set(data_dir, token_mark(t, mark), SLICE_LITERAL("this node joined with that token\n"), NULL);
}

bool identity_token_is_own(const char *data_dir, const struct identity_token *t)
{
    char mark[TOKEN_MARK_SIZE];
    return identity_is_marked(data_dir, token_mark(t, mark));
}

bool identity_alone(const char *data_dir)
{
    return identity_is_marked(data_dir, "alone");
}

/* When it comes back after a power cut, there is nobody to remove any more, or who has joined since is in Raft's
 * configuration: then it counts for nothing. */
void identity_alone_clear(const char *data_dir)
{
    mark_clear(data_dir, "alone");
}

int identity_given_up_set(const char *data_dir, const char *by, struct err_detail *e)
{
    char text[240];
    int n = snprintf(text, sizeof text, "the cluster was made anew without this node, says %s\n", by);
    return mark_set(data_dir, "given-up", slice_make(text, (size_t)n < sizeof text ? (size_t)n : sizeof text - 1), e);
}

void identity_given_up_clear(const char *data_dir)
{
    mark_clear(data_dir, "given-up");
}

int identity_duplicate_set(const char *data_dir, struct err_detail *e)
{
    return mark_set(data_dir, "duplicate", SLICE_LITERAL("this member was found running elsewhere\n"), e);
}

bool identity_duplicate(const char *data_dir)
{
    return identity_is_marked(data_dir, "duplicate");
}

void identity_duplicate_clear(const char *data_dir)
{
    mark_clear(data_dir, "duplicate");
}

int identity_torn_log_set(const char *data_dir, struct err_detail *e)
{
    return mark_set(data_dir, "torn-log", SLICE_LITERAL("the Raft log may lack acknowledged entries\n"), e);
}

bool identity_torn_log(const char *data_dir)
{
    return identity_is_marked(data_dir, "torn-log");
}

void identity_torn_log_clear(const char *data_dir)
{
    mark_clear(data_dir, "torn-log");
}
