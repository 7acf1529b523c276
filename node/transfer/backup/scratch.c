#include "node/transfer/backup/scratch.h"

#include "base/tree.h"

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

enum { MB_SHIFT = 20 };

static void path_clear(const char *data, enum scratch_user user, char path_r[PATH_MAX])
{
    (void)snprintf(path_r, PATH_MAX, "%s/%s", data, user == SCRATCH_COMMAND ? "restore" : "drill");
    tree_remove(path_r);
}

void scratch_clean(const char *data)
{
    char path[PATH_MAX];
    for (enum scratch_user user = 0; user < SCRATCH_USERS; user++)
        path_clear(data, user, path);
}

struct guard {
    const struct scratch_order *order;
    const struct backup_watch *watch;
    bool full;
};

static bool fits(const struct scratch_order *o, uint64_t bytes)
{
    struct statvfs st;
    return statvfs(o->data, &st) != 0 || st.f_bavail * st.f_frsize >= 2 * o->reserve_bytes + bytes;
}

static bool guard_step(void *arg, const struct backup_progress *p)
{
    struct guard *g = arg;
    g->full = !fits(g->order, 0);
    return !g->full && g->watch->step(g->watch->arg, p);
}

static int load(struct scratch *s, struct backup *b, const struct backup_watch *w, struct err_detail *e)
{
    struct store_import *import;
    struct store_position position;
    if (mkdir(s->path, 0700) != 0)
        return err_set(e, ERR_IO, "cannot create directory %s: %s", s->path, strerror(errno));
    int rc = store_open(s->path, &(struct store_options){0}, &s->store, e);
    if (rc == 0)
        rc = backup_state(b, s->path, w, &import, &position, e);
    if (rc == 0)
        rc = store_import_swap(s->store, &import, e);
    if (rc == 0 && (rc = store_view_open(s->store, &s->view)) != 0)
        err_set(e, rc, "cannot read the backup's metadata: %s", err_text(rc));
    return rc;
}

int scratch_open(struct scratch *s, const struct scratch_order *o, struct backup *b, const struct backup_watch *w,
                 struct err_detail *e)
{
    const uint64_t bytes = backup_point(b)->state_bytes;
    struct guard guard = {o, w, !fits(o, bytes)};
    *s = (struct scratch){0};
    path_clear(o->data, o->user, s->path);
    const int rc = guard.full ? 0 : load(s, b, &(struct backup_watch){&guard, guard_step}, e);
    if (!guard.full)
        return rc;
    return err_set(e, ERR_NOSPACE, "%s lacks space for the backup's metadata: over %llu MB, and twice disk_reserve_mb",
                   o->data, (unsigned long long)(bytes >> MB_SHIFT));
}

void scratch_close(struct scratch *s)
{
    store_view_close(&s->view);
    store_close(&s->store);
    if (s->path[0])
        tree_remove(s->path);
    s->path[0] = 0;
}
