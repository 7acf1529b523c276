/* Repacking of the metadata store (store/repack.h).
 *
 *   repacking thread   hold the tracker ─► wait ─► step … step ─► sync ─► step ─► wait ─────────────────► close the old file
 *   applier thread                    between batches                       last step, sync, rename, switch
 *
 * A step opens a view, copies again the copied records that the change tracker has noted since the last step, and appends more.
 * So no view lasts, which would make the old file grow. The copy replaces the store only if its records have the store's digest. */
#include "store/repack.h"

#include "store/apply/checkpoints.h"
#include "store/apply/state.h"
#include "store/apply/tracker.h"

#include <fcntl.h>
#include <unistd.h>

enum { WAIT_US = 20 * 1000, READERS_WAITS = 250 };

struct repack {
    struct store *store;
    const struct store_repack_order *order;
    struct err_detail *error;
    char *path;
    struct store_env *from, *to;
    uint64_t index;       /* the copied records are as they were at this index */
    struct buf next;      /* the sort key (tracker.h) at which copying continues */
    enum tree tree;       /* of that key; TREE_N at the end */
    struct sum128 digest; /* of the copy */
    uint64_t copied, total;
    struct buf notes, scratch;
    struct checkpoints *retired; /* of the old file, after the switch */

    /* The applier thread owns all of this struct from when it takes it out of store.repack until it sets is_served. */
    _Atomic bool is_served;
    int status;
};

static bool is_at_end(const struct repack *r)
{
    return r->tree == TREE_N;
}

static void next_set(struct repack *r, unsigned tree, struct slice placed)
{
    r->tree = tree;
    buf_clear(&r->next);
    buf_put_u8(&r->next, (uint8_t)tree);
    buf_append_slice(&r->next, placed);
}

/* ---- steps; they return LMDB's codes ---- */

struct record {
    enum table table;
    struct slice key;
    struct key room;
};

static struct sum128 sum_of(struct repack *r, const struct record *record, MDB_val value)
{
    return record->table == TABLE_POSITION ? (struct sum128){0}
                                           : record_sum(&r->scratch, record->table, record->key, slice_of(value));
}

/* Makes the copy of one record what it is in the view. */
static int record_renew(struct repack *r, struct store_view *v, MDB_txn *txn, enum tree tree, struct slice placed)
{
    struct record record;
    struct slice now;
    MDB_val key = val_of(placed), value;
    ENSURE(place_read(tree, placed, &record.table, &record.room, &record.key));
    const bool exists = view_get(v, record.table, record.key, &now);
    const int rc = mdb_get(txn, r->to->dbi[tree], &key, &value);
    if (rc && rc != MDB_NOTFOUND)
        return rc;
    if (rc ? !exists : exists && slice_eq(slice_of(value), now))
        return 0;
    if (rc == 0)
        sum128_sub(&r->digest, sum_of(r, &record, value));
    if (!exists)
        return mdb_del(txn, r->to->dbi[tree], &key, NULL);
    value = val_of(now);
    sum128_add(&r->digest, sum_of(r, &record, value));
    return mdb_put(txn, r->to->dbi[tree], &key, &value, 0);
}

/* Notes that are newer than the view come again in the next step. The position record has none. */
static int changes_copy(struct repack *r, struct store_view *v, MDB_txn *txn)
{
    struct placed room;
    int rc = record_renew(r, v, txn, TREE_NOW, place_key(&room, TABLE_POSITION, key_position()));
    for (struct slice rest = buf_slice(&r->notes); rest.n && rc == 0; rest = tracker_note_skip(rest)) {
        const struct slice key = tracker_note_key(rest.p);
        if (slice_cmp(key, buf_slice(&r->next)) < 0)
            rc = record_renew(r, v, txn, key.p[0], slice_from(key, 1));
    }
    return rc;
}

static int record_append(struct repack *r, MDB_txn *txn, enum tree tree, MDB_val key, MDB_val value)
{
    struct record record;
    if (!place_read(tree, slice_of(key), &record.table, &record.room, &record.key))
        return 0; /* the name of a tree, or damage, which the digest shows */
    r->copied++;
    sum128_add(&r->digest, sum_of(r, &record, value));
    return mdb_put(txn, r->to->dbi[tree], &key, &value, tree == TREE_NOW ? 0 : MDB_APPEND);
}

/* Appends records of one tree. */
static int more_copy(struct repack *r, struct store_view *v, MDB_txn *txn)
{
    const enum tree tree = r->tree;
    MDB_val key = val_of(slice_from(buf_slice(&r->next), 1)), value;
    MDB_cursor *cursor;
    int rc = mdb_cursor_open(v->txn, v->env->dbi[tree], &cursor);
    if (rc)
        return rc;
    rc = mdb_cursor_get(cursor, &key, &value, key.mv_size ? MDB_SET_RANGE : MDB_FIRST);
    for (size_t bytes = 0; rc == 0 && bytes < r->order->step_bytes;) {
        bytes += key.mv_size + value.mv_size;
        if ((rc = record_append(r, txn, tree, key, value)) == 0)
            rc = mdb_cursor_get(cursor, &key, &value, MDB_NEXT);
    }
    if (rc == 0)
        next_set(r, tree, slice_of(key));
    else if (rc == MDB_NOTFOUND)
        next_set(r, tree + 1, slice_str(""));
    mdb_cursor_close(cursor);
    return rc == MDB_NOTFOUND ? 0 : rc;
}

static int step_write(struct repack *r, struct store_view *v)
{
    MDB_txn *txn;
    int rc = mdb_txn_begin(r->to->env, NULL, 0, &txn);
    if (rc)
        return rc;
    if ((rc = changes_copy(r, v, txn)) || (!is_at_end(r) && (rc = more_copy(r, v, txn)))) {
        mdb_txn_abort(txn);
        return rc;
    }
    return mdb_txn_commit(txn);
}

static uint64_t records_count(struct store_view *v)
{
    uint64_t n = 0;
    MDB_stat stat;
    for (unsigned t = 0; t < TREE_N; t++)
        n += mdb_stat(v->txn, v->env->dbi[t], &stat) == 0 ? stat.ms_entries : 0;
    return n;
}

/* ---- either thread ---- */

static int step(struct repack *r)
{
    AUTO_VIEW v = nullptr;
    int rc = store_view_open(r->store, &v);
    if (rc)
        return err_set(r->error, rc, "cannot read the metadata store: %s", err_text(rc));
    buf_clear(&r->notes);
    if (v->env != r->from)
        rc = err_set(r->error, ERR_STALE, "a snapshot has replaced the metadata store");
    else if (!tracker_read(r->store->tracker, r->index, &r->notes))
        rc = err_set(r->error, ERR_STALE, "the metadata store changes faster than its copy follows");
    else if ((rc = step_write(r, v)))
        rc = err_set(r->error, store_env_error(rc), "cannot copy to %s: %s", r->path, mdb_strerror(rc));
    r->index = v->index;
    r->total = records_count(v);
    return rc;
}

/* ---- the applier thread ---- */

/* All that can fail without harm. */
static int switch_prepare(struct repack *r, struct checkpoints **checkpoints_r)
{
    struct store *s = r->store;
    struct checkpoint *file = NULL;
    int rc = step(r);
    if (rc == 0 && (atomic_load(&r->from->is_damaged) || !sum128_eq(r->digest, s->committed.digest)))
        rc = err_set(r->error, ERR_CORRUPT, "the copied records do not match the digest of the metadata store");
    if (rc == 0 && !s->options.no_sync)
        rc = checkpoint_open(r->path, &file, r->error);
    if (file && (rc = checkpoints_start(r->to, &file, checkpoints_r)))
        err_set(r->error, rc, "%s: cannot open a read transaction", r->path);
    checkpoint_close(&file);
    return rc;
}

static int switch_over(struct repack *r, struct err_detail *fatal)
{
    struct store *s = r->store;
    bool is_unchanged = true;
    r->status = switch_prepare(r, &r->retired);
    if (r->status == 0)
        r->status = store_files_repacked(s->dir, &is_unchanged, r->error);
    if (r->status)
        return is_unchanged ? 0 : err_set(fatal, r->status, "%s", r->error->text);
    struct checkpoints *old_checkpoints = s->checkpoints;
    struct store_env *old = s->env;
    s->checkpoints = r->retired;
    r->retired = old_checkpoints;
    r->to->users_changed_index = old->users_changed_index;
    pthread_mutex_lock(&s->lock);
    s->env = store_env_ref(r->to);
    pthread_mutex_unlock(&s->lock);
    store_env_unref(&old);
    return 0;
}

bool store_repack_waits(const struct store *s)
{
    return atomic_load(&s->repack) != NULL;
}

int store_repack_serve(struct store *s, struct err_detail *e)
{
    struct repack *r = atomic_exchange(&s->repack, NULL);
    int rc = 0;
    ENSURE(!s->txn);
    if (!r)
        return 0;
    if (r->from) {
        rc = switch_over(r, e);
    } else { /* the tracker has all notes of the batches from here on */
        r->from = store_env_ref(s->env);
        r->index = s->committed.index;
    }
    atomic_store(&r->is_served, true);
    return rc;
}

/* ---- the repacking thread ---- */

static int watch(const struct repack *r)
{
    const struct store_watch *w = &r->order->watch;
    return w->step(w->arg, r->copied, r->total) ? 0 : ERR_CANCELED;
}

/* A busy applier comes after its batch. An idle one may take a second, in which nothing changes. */
static int applier_await(struct repack *r)
{
    const struct store_watch *w = &r->order->watch;
    const uint64_t copied = r->copied, total = r->total;
    atomic_store(&r->is_served, false);
    atomic_store(&r->store->repack, r);
    while (!atomic_load(&r->is_served)) {
        if (!w->step(w->arg, copied, total) && atomic_exchange(&r->store->repack, NULL))
            return ERR_CANCELED;
        usleep(WAIT_US);
    }
    return r->status;
}

static int copy(struct repack *r)
{
    int fd, rc = store_env_open(r->path, &r->store->options, MDB_NOSYNC, &r->to, r->error);
    while (rc == 0 && !is_at_end(r) && (rc = watch(r)) == 0) {
        rc = step(r);
        if (mdb_env_get_fd(r->to->env, &fd) == 0) /* one sync at the end would hold up those of the Raft log */
            sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
    }
    if (rc == 0 && !r->store->options.no_sync)
        rc = checkpoint_reserve(r->path, r->error);
    if (rc == 0 && (rc = mdb_env_sync(r->to->env, 1)))
        rc = err_set(r->error, store_env_error(rc), "cannot sync %s: %s", r->path, mdb_strerror(rc));
    return rc ? rc : step(r);
}

/* The last close of a large deleted file takes long, so that should not fall to a view on an event loop. */
static void old_close(struct repack *r)
{
    store_files_drop(r->store->dir, "state.retired");
    for (unsigned i = 0; i < READERS_WAITS && atomic_load(&r->from->refs) > 1 && watch(r) == 0; i++)
        usleep(WAIT_US);
}

int store_repack(struct store *s, const struct store_repack_order *o, struct err_detail *e)
{
    struct repack r = {.store = s, .order = o, .error = e, .path = store_files_path(s->dir, "state.repack")};
    next_set(&r, 0, slice_str(""));
    store_files_remove(r.path);
    tracker_hold(s->tracker);
    int rc = applier_await(&r);
    if (rc == 0 && (rc = copy(&r)) == 0)
        rc = applier_await(&r);
    tracker_release(s->tracker);
    checkpoints_stop(&r.retired, false);
    store_env_unref(&r.to);
    if (rc == 0)
        old_close(&r);
    else
        store_files_remove(r.path);
    store_env_unref(&r.from);
    buf_close(&r.next);
    buf_close(&r.notes);
    buf_close(&r.scratch);
    mem_free(r.path);
    return rc;
}
