/* Where each body is and which are missing: LMDB in DIR/local, and in memory what is newer. Local to the node.
 *
 *   update ─► table `now` ──a step: every second, or 1,000 rows──► table `writing` ─► LMDB, with the position in one
 *                                                                                     durable transaction; then dropped
 *   look-up:  now, writing, LMDB; in this order nothing is ever overlooked
 *
 * How rows lie in LMDB: store/bodies/row.h. When LMDB's file is damaged it is set aside at the opening, and all is made
 * anew from the segments.
 *
 * The position: all whole records before it are in the index. What lies behind is replayed from the segments after a
 * crash. */
#ifndef STORE_BODIES_INDEX_H
#define STORE_BODIES_INDEX_H

#include "store/bodies.h"
#include "store/bodies/table.h"

#include <lmdb.h>
#include <pthread.h>

enum { INDEX_STEP_MS = 1000, INDEX_STEP_ROWS = 1000 };
enum { INDEX_BACKLOG_MAX = 1 << 18 }; /* rows in memory while LMDB is not written; then appends are refused */
#define INDEX_COPY "new"              /* the subdirectory of a rewrite (index_rewrite.c) */

struct blob_position {
    uint32_t segment; /* 0: nothing is indexed */
    uint64_t offset;
    uint32_t lone; /* from this number on, segments of large bodies are not; 0: none is */
};

struct blob_index {
    char *dir;
    pthread_rwlock_t env_lock; /* held while reading LMDB, unless step_lock or index_lock is */
    MDB_env *env;
    MDB_dbi bodies, missing, local;
    pthread_rwlock_t lock; /* the next five; held over no I/O */
    struct blob_table now, writing;
    uint64_t epoch; /* counts the tables that were dropped: LMDB changed for readers of the tables */
    struct blob_position position, writing_position;
    bool in_use; /* goes to LMDB as flag 1 */
    _Atomic bool recheck;
    _Atomic uint64_t bodies_n, missing_n;
    _Atomic bool failed; /* LMDB could not write, sync or read */

    _Atomic int64_t changed_ms; /* steady; of the last step that wrote rows */

    pthread_mutex_t step_lock; /* one step at a time; the next one */
    bool is_name_unsynced;     /* a power cut may bring back the file from before a rewrite, so steps fail */
    pthread_mutex_t wait_lock; /* the next two */
    pthread_cond_t wait;
    bool kicked, stop;
    bool started;
    pthread_t thread;
};

/* Opens; the thread starts with index_start, when the segments have been replayed. partial: as in store/check/pages.h. */
int index_open(struct blob_index *x, const char *dir, bool no_sync, bool partial, struct err_detail *e);
/* For index_get alone, while another process may be writing. Call index_close even when it fails. */
int index_open_read_only(struct blob_index *x, const char *dir, struct err_detail *e);
void index_start(struct blob_index *x);
/* Last step, marks it as closed. */
void index_close(struct blob_index *x);

/* A row of zeros when nothing is known. 0, or ERR_IO. Any thread. */
int index_get(struct blob_index *x, const struct body_hash *hash, struct blob_row *row_r);
/* Reads and changes one row as one step. `change` is quick, may be called only once, gets the present row and returns
 * whether it changed it. Any thread. */
int index_update(struct blob_index *x, const struct body_hash *hash, bool (*change)(void *arg, struct blob_row *row),
                 void *arg);
/* A change for index_update: marks the body as missing, unless it has a place. */
bool index_row_miss(void *arg, struct blob_row *row);
/* All before it has been given to index_update. */
void index_position_set(struct blob_index *x, uint32_t segment, uint64_t offset);
void index_lone_set(struct blob_index *x, uint32_t lone);
struct blob_position index_position(struct blob_index *x);
/* Rows that are not in LMDB yet. */
size_t index_backlog(struct blob_index *x);

/* Writes all that is known now. 0, ERR_NOSPACE (is tried again), ERR_IO. Any thread. */
int index_flush(struct blob_index *x);

/* Both lists are incomplete if LMDB cannot be read. They then set `failed` before they return. */
size_t index_missing_list(struct blob_index *x, const struct body_hash *after, struct body_hash *out, size_t max);
/* Up to max rows of LMDB alone, from the first one after `after` (NULL: the start). Returns how many. */
size_t index_places(struct blob_index *x, const struct body_hash *after, struct body_hash *hash,
                    struct blob_place *place, size_t max);

/* Is the index in that folder what was written, as blob_check_files. */
int index_check_files(const char *path, bool live, bool partial, const struct store_watch *watch, struct err_detail *e);

/* flock(2) on the index's directory: LOCK_EX for a rewrite, and LOCK_SH for a check, which may be in another process. Returns a
 * descriptor to close, or -1 with errno. */
int index_lock(const char *dir, int operation);

/* For the files of this module. */
int index_error(int mdb);
int index_env_open(MDB_env **env_r, const char *dir, unsigned flags); /* close it even after a failure */
int index_tables_open(struct blob_index *x, MDB_txn *txn, unsigned flags);
int index_row_write(struct blob_index *x, MDB_txn *txn, const struct blob_table_slot *s);
/* Removes what a rewrite has left, after syncing any rename of it. 0 or ERR_IO. */
int index_copy_remove(struct blob_index *x, struct err_detail *e);
uint64_t index_free_bytes(const struct blob_index *x); /* of its file system; UINT64_MAX: unknown */

#endif
