/* Is the index of bodies whole: its pages (store/check/pages.h), and each row by its own checksum. All that is in it can be
 * had again from the segments, but for the notes of missing bodies: the references of the state tell those. */
#include "store/bodies/internal.h"
#include "store/bodies/row.h"
#include "store/check/pages.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum table { BODIES, MISSING, LOCAL, TABLES };
static const char *const names[TABLES] = {"bodies", "missing", "local"};

static int table_of(void *arg, struct slice name)
{
    (void)arg;
    for (int t = 0; t < TABLES; t++)
        if (slice_eq(name, slice_str(names[t])))
            return t;
    return -1;
}

static bool row_seen(void *arg, unsigned reader, int table, struct slice key, struct slice value)
{
    struct blob_place place;
    struct blob_state state;
    struct blob_log *unreconciled = arg;
    (void)reader;
    if (table == PAGES_TOP)
        return false;
    switch ((enum table)table) {
    case BODIES:
        if (!row_place_read(key, value, &place))
            return false;
        if (unreconciled)
            blob_reconcile_row(unreconciled, key, &place);
        return true;
    case MISSING:
        return row_missing_read(key, value);
    default:
        return slice_eq(key, SLICE_LITERAL("state")) && row_state_read(value, &state);
    }
}

static struct pages_check check_of(const struct store_watch *watch)
{
    return (struct pages_check){.table = table_of, .record = row_seen, .watch = watch};
}

int index_lock(const char *dir, int operation)
{
    int rc = 0, fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    while (fd >= 0 && (rc = flock(fd, operation)) != 0 && errno == EINTR)
        continue;
    if (rc == 0)
        return fd;
    const int error = errno;
    close(fd);
    errno = error;
    return -1;
}

int blob_check(struct blob_log *b, const struct store_watch *watch, struct err_detail *e)
{
    struct pages_check c = check_of(watch);
    const int lock = index_lock(b->index.dir, LOCK_SH);
    if (lock < 0)
        return err_set(e, ERR_IO, "cannot lock %s: %s", b->index.dir, strerror(errno));
    c.arg = atomic_load(&b->unreconciled) ? b : NULL;
    int rc = pages_check_env(b->index.env, &c, e);
    close(lock);
    return rc == 0 && c.arg ? blob_reconcile_finish(b, e) : rc;
}

/* An empty file is one that LMDB had only begun to make. */
int index_check_files(const char *path, bool live, bool partial, const struct store_watch *watch, struct err_detail *e)
{
    char file[4200];
    struct stat st;
    struct pages_check c = check_of(watch);
    c.partial = partial;
    snprintf(file, sizeof file, "%s/data.mdb", path);
    if (stat(file, &st) || st.st_size == 0)
        return 0;
    return pages_check_folder(path, live, &c, e);
}

int blob_check_files(const char *dir, bool live, const struct store_watch *watch, struct err_detail *e)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/local", dir);
    const int lock = index_lock(path, LOCK_SH);
    const int rc = index_check_files(path, live, false, watch, e);
    if (lock >= 0)
        close(lock);
    return rc;
}
