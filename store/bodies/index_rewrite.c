/* Online rewrite of a blob log's index (store/index_rewrite.h), on the caller's thread. The index makes no steps while its tables
 * are copied to DIR/local/new, so changes collect in memory. Readers wait only for the exchange of a pointer.
 *
 * An int is LMDB's result, or an errno value. */
#include "store/index_rewrite.h"

#include "base/clock.h"
#include "store/bodies/internal.h"
#include "store/tables/paging.h"

#include <errno.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    CHUNK_ROWS = 4096,     /* in one commit, behind which a sync of the Raft log may have to wait */
    ROW_BYTES = 76,        /* in a full page */
    BASE_BYTES = 64 << 10, /* an empty index that is in use */
    QUIET_WASTE = 512 << 10,
    BUSY_WASTE = 64 << 20, /* more than the free pages that steps leave behind */
    QUIET_MS = 3 * INDEX_STEP_MS,
};

struct rewrite {
    struct blob_log *log;
    const struct store_watch *watch;
    MDB_env *env; /* the copy; after the exchange, the old file */
    MDB_txn *from, *to;
    uint64_t copied, rows;
};

static uint64_t row_count(struct blob_index *x)
{
    return atomic_load(&x->bodies_n) + atomic_load(&x->missing_n);
}

static bool has_room(struct blob_log *b, uint64_t rows)
{
    return index_free_bytes(&b->index) >= b->o.reserve_bytes + BASE_BYTES + rows * ROW_BYTES;
}

bool blob_index_rewrite_is_due(struct blob_log *b)
{
    struct blob_index *x = &b->index;
    const uint64_t rows = row_count(x), packed = BASE_BYTES + rows * ROW_BYTES, size = paging_file_bytes(x->dir);
    const bool is_quiet = !index_backlog(x) && clock_steady_ms() - atomic_load(&x->changed_ms) >= QUIET_MS;
    return size > packed + packed / 2 && size - packed > (is_quiet ? QUIET_WASTE : BUSY_WASTE) &&
           !atomic_load(&b->unreconciled) && has_room(b, rows);
}

/* Commits what is copied, and goes on if it may. */
static int chunk_end(struct rewrite *r)
{
    int rc = mdb_txn_commit(r->to);
    r->to = NULL;
    if (rc)
        return rc;
    if (r->watch && !r->watch->step(r->watch->arg, r->copied, r->rows))
        return ECANCELED;
    if (index_backlog(&r->log->index) > INDEX_BACKLOG_MAX / 2)
        return EBUSY;
    if (!has_room(r->log, r->rows > r->copied ? r->rows - r->copied : 0))
        return ENOSPC;
    return mdb_txn_begin(r->env, NULL, 0, &r->to);
}

/* Damage must stay for the check to find: rows keep their checksums, and none may be hidden by a corrupt page. */
static int table_copy(struct rewrite *r, MDB_dbi table)
{
    MDB_cursor *c = NULL;
    MDB_val key, value;
    MDB_stat st = {0};
    int rc = mdb_stat(r->from, table, &st);
    const uint64_t end = r->copied + st.ms_entries;
    if (rc == 0)
        rc = mdb_cursor_open(r->from, table, &c);
    while (rc == 0 && (rc = mdb_cursor_get(c, &key, &value, MDB_NEXT)) == 0)
        if ((rc = mdb_put(r->to, table, &key, &value, MDB_APPEND)) == 0 && ++r->copied % CHUNK_ROWS == 0)
            rc = chunk_end(r);
    mdb_cursor_close(c);
    return rc != MDB_NOTFOUND ? rc : r->copied == end ? 0 : MDB_CORRUPTED;
}

/* Both environments have the same handles, because their tables are opened in the same order. */
static int copy_make(struct rewrite *r, const char *dir)
{
    const struct blob_index *x = &r->log->index;
    int rc = mkdir(dir, 0700) ? errno : index_env_open(&r->env, dir, r->log->o.no_sync ? MDB_NOSYNC : 0);
    if (rc == 0 && (rc = mdb_txn_begin(x->env, NULL, MDB_RDONLY, &r->from)) == 0 &&
        (rc = mdb_txn_begin(r->env, NULL, 0, &r->to)) == 0 &&
        (rc = index_tables_open(&(struct blob_index){0}, r->to, MDB_CREATE)) == 0 &&
        (rc = table_copy(r, x->bodies)) == 0 && (rc = table_copy(r, x->missing)) == 0 &&
        (rc = table_copy(r, x->local)) == 0)
        rc = chunk_end(r);
    mdb_txn_abort(r->to);
    mdb_txn_abort(r->from);
    return rc;
}

/* The copy stays open, so its lock file moves too. While a power cut could bring back the old file, no step may follow. */
static int exchange(struct rewrite *r, int dir_fd)
{
    struct blob_index *x = &r->log->index;
    MDB_env *old = x->env;
    if (renameat(dir_fd, INDEX_COPY "/data.mdb", dir_fd, "data.mdb"))
        return errno;
    pthread_rwlock_wrlock(&x->env_lock);
    x->env = r->env;
    pthread_rwlock_unlock(&x->env_lock);
    r->env = old;
    x->is_name_unsynced =
        renameat(dir_fd, INDEX_COPY "/lock.mdb", dir_fd, "lock.mdb") || (!r->log->o.no_sync && fsync(dir_fd));
    if (x->is_name_unsynced)
        atomic_store(&x->failed, true);
    return x->is_name_unsynced ? EIO : 0;
}

static int rewrite_run(struct rewrite *r, int dir_fd)
{
    struct blob_index *x = &r->log->index;
    char dir[4200];
    snprintf(dir, sizeof dir, "%s/" INDEX_COPY, x->dir);
    pthread_mutex_lock(&x->step_lock);
    int rc = index_copy_remove(x, NULL) ? EIO : copy_make(r, dir);
    if (rc == 0)
        rc = exchange(r, dir_fd);
    pthread_mutex_unlock(&x->step_lock);
    if (r->env)
        mdb_env_close(r->env);
    if (!x->is_name_unsynced) /* else it tells the next start */
        (void)index_copy_remove(x, NULL);
    return rc;
}

int blob_index_rewrite(struct blob_log *b, const struct store_watch *watch, struct err_detail *e)
{
    struct rewrite r = {.log = b, .watch = watch, .rows = row_count(&b->index)};
    int rc = atomic_load(&b->unreconciled) || blob_failed(b) ? EBUSY : has_room(b, r.rows) ? 0 : ENOSPC;
    const int dir_fd = rc ? -1 : index_lock(b->index.dir, LOCK_EX | LOCK_NB);
    if (rc == 0)
        rc = dir_fd < 0 ? errno : rewrite_run(&r, dir_fd);
    if (dir_fd >= 0)
        close(dir_fd);
    const int err = rc == ECANCELED ? ERR_CANCELED : rc == EBUSY || rc == EWOULDBLOCK ? ERR_BUSY : index_error(rc);
    return err ? err_set(e, err, "cannot rewrite the index in %s: %s", b->index.dir, mdb_strerror(rc)) : 0;
}
