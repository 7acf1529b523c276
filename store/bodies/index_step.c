/* The index's life: opening, its thread, and the steps by which tables go to LMDB. */
#include "store/bodies/index.h"
#include "store/bodies/row.h"
#include "store/tables/env.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/log_output.h"
#include "base/wait.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

enum { READERS_MAX = 1024, SPACE_LOW = 16 << 20 };

static MDB_val state_key(void)
{
    static char name[] = "state";
    return (MDB_val){sizeof name - 1, name};
}

static int state_put(struct blob_index *x, MDB_txn *txn, struct blob_position p)
{
    uint8_t raw[ROW_STATE_SIZE];
    uint32_t flags = (x->in_use ? ROW_IN_USE : 0) | (atomic_load(&x->recheck) ? ROW_RECHECK : 0);
    const struct blob_state s = {p.segment, flags, p.offset, p.lone};
    row_state_write(&s, raw);
    MDB_val key = state_key(), value = {sizeof raw, raw};
    return mdb_put(txn, x->local, &key, &value, 0);
}

static int state_get(struct blob_index *x, MDB_txn *txn)
{
    MDB_val key = state_key(), value;
    int rc = mdb_get(txn, x->local, &key, &value);
    if (rc == MDB_NOTFOUND) {
        /* Lost, and the notes of missing bodies with it; or new, which looks the same to one that had no body yet. */
        atomic_store(&x->recheck, true);
        return 0;
    }
    if (rc)
        return rc;
    struct blob_state s;
    if (!row_state_read(slice_make(value.mv_data, value.mv_size), &s))
        return MDB_VERSION_MISMATCH;
    x->position = (struct blob_position){s.segment, s.offset, s.lone};
    atomic_store(&x->recheck, s.flags & (ROW_IN_USE | ROW_RECHECK)); /* in use: it crashed */
    return 0;
}

int index_tables_open(struct blob_index *x, MDB_txn *txn, unsigned flags)
{
    int rc = mdb_dbi_open(txn, "bodies", flags, &x->bodies);
    if (rc == 0)
        rc = mdb_dbi_open(txn, "missing", flags, &x->missing);
    return rc ? rc : mdb_dbi_open(txn, "local", flags, &x->local);
}

static int databases_open(struct blob_index *x)
{
    MDB_txn *txn;
    MDB_stat st;
    int rc = mdb_txn_begin(x->env, NULL, 0, &txn);
    if (rc)
        return rc;
    if ((rc = index_tables_open(x, txn, MDB_CREATE)) != 0 || (rc = state_get(x, txn)) != 0)
        goto abort;
    if ((rc = mdb_stat(txn, x->bodies, &st)) != 0)
        goto abort;
    atomic_store(&x->bodies_n, st.ms_entries);
    if ((rc = mdb_stat(txn, x->missing, &st)) != 0)
        goto abort;
    atomic_store(&x->missing_n, st.ms_entries);
    x->in_use = true;
    if ((rc = state_put(x, txn, x->position)) != 0)
        goto abort;
    return mdb_txn_commit(txn);
abort:
    mdb_txn_abort(txn);
    return rc;
}

int index_env_open(MDB_env **env_r, const char *dir, unsigned flags)
{
    int rc = mdb_env_create(env_r);
    if (rc == 0)
        rc = mdb_env_set_mapsize(*env_r, store_map_size(dir));
    if (rc == 0)
        rc = mdb_env_set_maxdbs(*env_r, 3);
    if (rc == 0)
        rc = mdb_env_set_maxreaders(*env_r, READERS_MAX);
    if (rc == 0)
        rc = mdb_env_open(*env_r, dir, MDB_NOTLS | MDB_NORDAHEAD | flags, 0600);
    return rc;
}

/* A power cut while LMDB made its file, or damage. All that is in it can be had from the segments. The lock file is
 * LMDB's own affair. */
static int set_aside(const char *dir, const char *why, struct err_detail *e)
{
    char from[4200], to[4200];
    snprintf(from, sizeof from, "%s/data.mdb", dir);
    snprintf(to, sizeof to, "%s/data.mdb.damaged", dir);
    if (rename(from, to))
        return err_set(e, ERR_IO, "rename %s to %s: %s", from, to, strerror(errno));
    log_event(LOG_ERROR, "index of bodies damaged, is built anew", LOG_S("why", why), LOG_S("kept", to));
    log_flush(); /* no later start repeats this line */
    return store_files_sync(dir, e);
}

/* Nobody has it open yet. */
static int damage_clear(const char *dir, bool partial, struct err_detail *e)
{
    struct err_detail found = {""};
    int rc = index_check_files(dir, false, partial, NULL, &found);
    if (rc == ERR_CORRUPT)
        return set_aside(dir, found.text, e);
    return rc ? err_set(e, rc, "%s: %s", dir, found.text) : 0;
}

int index_copy_remove(struct blob_index *x, struct err_detail *e)
{
    char *copy = store_files_path(x->dir, INDEX_COPY);
    int rc = store_files_has(x->dir, INDEX_COPY) ? store_files_sync(x->dir, e) : 0;
    if (rc == 0)
        store_files_remove(copy);
    mem_free(copy);
    return rc;
}

static void locks_init(struct blob_index *x)
{
    pthread_rwlock_init(&x->env_lock, NULL);
    pthread_rwlock_init(&x->lock, NULL);
    pthread_mutex_init(&x->step_lock, NULL);
    pthread_mutex_init(&x->wait_lock, NULL);
    wait_init(&x->wait);
}

int index_open_read_only(struct blob_index *x, const char *dir, struct err_detail *e)
{
    MDB_txn *txn;
    locks_init(x);
    atomic_store(&x->missing_n, 1); /* unknown, so every look-up consults that table */
    int rc = index_env_open(&x->env, dir, MDB_RDONLY);
    if (rc == 0 && (rc = mdb_txn_begin(x->env, NULL, MDB_RDONLY, &txn)) == 0) {
        if ((rc = index_tables_open(x, txn, 0)) == 0 && (rc = state_get(x, txn)) == 0)
            rc = mdb_txn_commit(txn);
        else
            mdb_txn_abort(txn);
    }
    return rc ? err_set(e, ERR_IO, "cannot open the index in %s: %s", dir, mdb_strerror(rc)) : 0;
}

int index_open(struct blob_index *x, const char *dir, bool no_sync, bool partial, struct err_detail *e)
{
    locks_init(x);
    x->dir = mem_strdup(dir);
    int rc = index_copy_remove(x, e);
    if (rc || (rc = damage_clear(dir, partial, e)) != 0)
        return rc;
    rc = index_env_open(&x->env, dir, no_sync ? MDB_NOSYNC : 0);
    if (rc == 0)
        rc = databases_open(x);
    if (rc)
        return err_set(e, index_error(rc),
                       "body index %s: %s (move it away to have it rebuilt from the message bodies)", dir,
                       mdb_strerror(rc));
    return 0;
}

/* ---- steps ---- */

static int table_write(struct blob_index *x)
{
    MDB_txn *txn;
    int rc = mdb_txn_begin(x->env, NULL, 0, &txn);
    if (rc)
        return rc;
    for (size_t i = 0; rc == 0 && i < x->writing.cap; i++) {
        if (x->writing.slots[i].used)
            rc = index_row_write(x, txn, &x->writing.slots[i]);
    }
    if (rc == 0)
        rc = state_put(x, txn, x->writing_position);
    if (rc == 0)
        return mdb_txn_commit(txn);
    mdb_txn_abort(txn);
    return rc;
}

uint64_t index_free_bytes(const struct blob_index *x)
{
    struct statvfs fs;
    return statvfs(x->dir, &fs) == 0 ? (uint64_t)fs.f_bavail * fs.f_frsize : UINT64_MAX;
}

/* LMDB also says EIO for a write that a full disk cut short. */
static bool is_short_write(struct blob_index *x, int rc)
{
    return rc == EIO && index_free_bytes(x) < SPACE_LOW;
}

/* Under step_lock. The table that is being written is only read meanwhile, so readers share it without the lock. */
static int step(struct blob_index *x)
{
    pthread_rwlock_wrlock(&x->lock);
    if (!x->writing.n) { /* else: the last step failed, and is done again */
        blob_table_clear(&x->writing);
        x->writing = x->now;
        x->now = (struct blob_table){0};
        x->writing_position = x->position;
    }
    pthread_rwlock_unlock(&x->lock);
    int rc = x->is_name_unsynced ? MDB_PANIC : table_write(x);
    int err = is_short_write(x, rc) ? ERR_NOSPACE : index_error(rc);
    if (err) {
        if (err == ERR_IO)
            atomic_store(&x->failed, true);
        log_event(LOG_ERROR, "index of bodies not written", LOG_S("why", mdb_strerror(rc)));
        return err;
    }
    if (x->writing.n)
        atomic_store(&x->changed_ms, clock_steady_ms());
    pthread_rwlock_wrlock(&x->lock);
    struct blob_table done = x->writing;
    x->writing = (struct blob_table){0};
    x->epoch++;
    pthread_rwlock_unlock(&x->lock);
    blob_table_clear(&done);
    return 0;
}

int index_flush(struct blob_index *x)
{
    pthread_mutex_lock(&x->step_lock);
    bool again = x->writing.n > 0;
    int err = step(x);
    if (!err && again)
        err = step(x);
    pthread_mutex_unlock(&x->step_lock);
    return err;
}

static void *run(void *arg)
{
    struct blob_index *x = arg;
    pthread_setname_np(pthread_self(), "blob-index");
    pthread_mutex_lock(&x->wait_lock);
    while (!x->stop) {
        int64_t until = clock_steady_ms() + INDEX_STEP_MS;
        while (!x->kicked && !x->stop && wait_until(&x->wait, &x->wait_lock, until))
            ;
        x->kicked = false;
        pthread_mutex_unlock(&x->wait_lock);
        if (index_backlog(x))
            index_flush(x);
        pthread_mutex_lock(&x->wait_lock);
    }
    pthread_mutex_unlock(&x->wait_lock);
    return NULL;
}

void index_start(struct blob_index *x)
{
    ENSURE(pthread_create(&x->thread, NULL, run, x) == 0);
    x->started = true;
}

void index_close(struct blob_index *x)
{
    if (x->started) {
        pthread_mutex_lock(&x->wait_lock);
        x->stop = true;
        pthread_cond_signal(&x->wait);
        pthread_mutex_unlock(&x->wait_lock);
        pthread_join(x->thread, NULL);
        /* In two steps: the mark may only go when all else is durable. */
        if (index_flush(x) == 0 && !atomic_load(&x->failed)) {
            x->in_use = false;
            index_flush(x);
        }
    }
    if (x->env)
        mdb_env_close(x->env);
    blob_table_clear(&x->now);
    blob_table_clear(&x->writing);
    mem_free(x->dir);
    pthread_rwlock_destroy(&x->env_lock);
    pthread_rwlock_destroy(&x->lock);
    pthread_mutex_destroy(&x->step_lock);
    pthread_mutex_destroy(&x->wait_lock);
    pthread_cond_destroy(&x->wait);
}
