/* The start of a new history, shared by recovery and restore: the state's identifiers are renewed, and an empty Raft log in
 * which this node alone votes begins behind it. Offline; it can be run again after a crash. */
#include "replication/core/new_log.h"

#include "base/clock.h"
#include "base/tree.h"
#include "replication/applier/held.h"
#include "replication/raft/mark.h"
#include "replication/raft/offline.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATH_BYTES = 4200, CHECKPOINT_WAIT_MS = 600 * 1000, POLL_US = 10 * 1000 };

/* Two renewals must not share a second, so this waits for the one that it uses. */
static int64_t next_second(void)
{
    int64_t now_ms = clock_wall_ms();
    usleep((useconds_t)(1000 - now_ms % 1000) * 1000);
    return now_ms / 1000 + 1;
}

static int state_renew(struct store *s, struct store_position *p_r, struct err_detail *e)
{
    uint32_t random;
    random_bytes(&random, sizeof random);
    int rc = store_renew(s, next_second(), random);
    store_position(s, p_r);
    for (int64_t until = clock_steady_ms() + CHECKPOINT_WAIT_MS; rc == 0 && store_durable(s) < p_r->index;) {
        usleep(POLL_US);
        rc = clock_steady_ms() < until ? 0 : ERR_IO;
    }
    return rc ? err_set(e, rc, "cannot renew the UIDVALIDITY values: %s", err_text(rc)) : 0;
}

static int old_log_remove(const char *data_dir, const char *path, struct err_detail *e)
{
    struct held held;
    if (held_open(&held, data_dir) == 0)
        held_remove(&held);
    held_close(&held);
    if (!tree_remove(path) || mkdir(path, 0700) != 0)
        return err_set(e, err_from_errno(errno), "cannot replace %s: %s", path, strerror(errno));
    return 0;
}

static int mark_begin(const char *data_dir, const struct store_position *p, struct err_detail *e)
{
    char path[PATH_BYTES];
    struct mark m;
    snprintf(path, sizeof path, "%s/raft.mark", data_dir);
    int rc = mark_open(&m, path, e);
    if (rc)
        return rc;
    if ((rc = mark_raise(&m, p->index, p->term)) != 0 || (rc = mark_sync(&m)) != 0)
        err_set(e, rc, "cannot write %s: %s", path, err_text(rc));
    mark_close(&m);
    return rc;
}

int new_log_begin(const char *data_dir, uint64_t id, const char *advertise, struct store *s, struct err_detail *e)
{
    char path[PATH_BYTES];
    struct store_position p;
    snprintf(path, sizeof path, "%s/raft", data_dir);
    int rc = state_renew(s, &p, e);
    if (rc == 0)
        rc = old_log_remove(data_dir, path, e);
    if (rc == 0)
        rc = raft_offline_begin(path, id, advertise, &p, e);
    return rc ? rc : mark_begin(data_dir, &p, e);
}
