/* An LMDB environment with the tables of schema.h, and its pool of read transactions. Counted references: the
 * store holds one, each open view another, so that a state swapped out lives until its last reader is done. */
#ifndef STORE_TABLES_ENV_H
#define STORE_TABLES_ENV_H

#include "store/tables/place.h"

#include <lmdb.h>
#include <pthread.h>

struct store_env {
    MDB_env *env;
    MDB_dbi dbi[TREE_N];
    _Atomic unsigned refs;
    pthread_mutex_t lock;    /* idle */
    struct store_view *idle; /* reset read transactions, cheap to renew */
    unsigned idle_n;
    void (*damaged)(void *arg, const char *what); /* store_options */
    void *damaged_arg;
    _Atomic bool is_damaged;
    _Atomic uint64_t users_changed_index; /* store_users_changed_index */
};

/* path is the folder itself; made when missing. One reference. */
int store_env_open(const char *path, const struct store_options *o, unsigned flags, struct store_env **env_r,
                   struct err_detail *e);
/* Address space for an LMDB file in that folder: more than its disk can ever hold, so the disk is what is full first, and
 * that is watched. (A map cannot grow while anybody reads.) Less only where the kernel gives less. */
size_t store_map_size(const char *folder);
struct store_env *store_env_ref(struct store_env *env);
void store_env_unref(struct store_env **env);
/* An err.h code for one of LMDB's. */
int store_env_error(int rc);
/* Met by a read: store_options.damaged. */
void store_env_damaged(struct store_env *env, const char *what);
/* Takes the result of an LMDB read whose caller treats every failure as "no such record". Exits if memory is exhausted, and
 * reports any other failure as damage. */
void store_env_read_failed(struct store_env *env, int rc);

static inline MDB_val val_of(struct slice s)
{
    return (MDB_val){.mv_size = s.n, .mv_data = (void *)(uintptr_t)s.p};
}
static inline struct slice slice_of(MDB_val v)
{
    return slice_make(v.mv_data, v.mv_size);
}

/* What the viewer may do with the mailbox that was read last (store/views/shared.c). */
struct view_access {
    uint32_t rights; /* STORE_RIGHT_* */
    bool own_seen, hidden;
    uint64_t since, seen, turned;
};
/* A record of table runs: what it says of the numbers first … last. */
struct runs_look {
    uint64_t id; /* 0: nothing is read */
    uint32_t first, last;
    size_t n;
    struct uid_range ranges[RUNS_MAX];
};

struct store_view {
    struct store_env *env; /* a reference while open */
    MDB_txn *txn;
    uint64_t index;
    struct store_view *next; /* in env->idle */
    /* Who gets many records mostly gets neighbours, and a cursor looks at its own page before it begins at the root. */
    MDB_cursor *near[TREE_N];
    uint64_t gets[TREE_N];
    /* Of the mailbox that was read last: who reads one message of it reads more. */
    uint64_t parts_mailbox, parts_account;
    unsigned part_n;
    struct mailbox_part part[MAILBOX_PARTS_MAX];
    uint64_t viewer; /* store_view_as */
    struct view_access access;
    struct runs_look came, turned; /* of what makes up \Seen of his own */
    uint64_t new_part;             /* whose numbers from new_from on came after access.since; 0: none */
    uint32_t new_from;
    size_t *rows_left;        /* during store_visible_each; NULL: no limit */
    bool (*yield)(void *arg); /* store_email_yield_set */
    void *yield_arg;
    unsigned yield_rows;    /* since its last call */
    struct buf memberships; /* answers of store_list_has */
    /* store/views/ownership.c */
    bool ownership_known, has_ownership, shows_copies;
};
/* Takes over no reference: refs env itself while the view is open. */
int store_env_view(struct store_env *env, struct store_view **v_r);

/* What became of reading a record: it passes `read` on, and when that is false tells of the damage. */
static inline bool view_whole(struct store_view *v, enum table t, bool read)
{
    if (!read)
        store_env_damaged(v->env, table_name(t));
    return read;
}
/* Reads in a view; slices are valid until it closes, but a cursor's keys only until it moves. */
bool view_get(struct store_view *v, enum table t, struct slice key, struct slice *value_r);
/* Fills in the location of a content record whose email_id is set (store/views/tiering.c). */
void view_content_locate(struct store_view *v, struct store_content *c);

/* Over one table; where tables lie together (place.h) over what it has under one id, where the search begins. */
struct table_cursor {
    MDB_cursor *mdb; /* NULL: the environment is broken, and nothing is found */
    enum tree tree;
    enum table table;
    struct key key;
};
/* 0, or an error of LMDB's; then it is closed. */
int table_cursor_open(struct table_cursor *c, MDB_txn *txn, const struct store_env *env, enum table t);
void table_cursor_close(struct table_cursor *c);
/* On the heap. */
struct table_cursor *view_cursor(struct store_view *v, enum table t);
void view_cursor_close(struct table_cursor *c);
/* The first record at or after key; then the next ones. */
bool cursor_seek(struct table_cursor *c, struct slice key, struct slice *key_r, struct slice *value_r);
bool cursor_next(struct table_cursor *c, struct slice *key_r, struct slice *value_r);
/* The last record before key; then the earlier ones. */
bool cursor_before(struct table_cursor *c, struct slice key, struct slice *key_r, struct slice *value_r);
bool cursor_previous(struct table_cursor *c, struct slice *key_r, struct slice *value_r);

/* All records of the state, in the order in which they lie. */
struct record_walk {
    struct store_view *v;
    unsigned tree;
    MDB_cursor *mdb;
    struct key key;
};
void record_walk_begin(struct record_walk *w, struct store_view *v);
bool record_walk_next(struct record_walk *w, enum table *t_r, struct slice *key_r, struct slice *value_r);
void record_walk_end(struct record_walk *w);

static inline bool key_starts(struct slice key, struct slice prefix)
{
    return key.n >= prefix.n && (prefix.n == 0 || memcmp(key.p, prefix.p, prefix.n) == 0);
}

/* ---- folders: DIR/state, DIR/state.incoming, DIR/state.old, DIR/state.repack, DIR/state.retired ---- */

/* Completes a swap that a crash cut short, drops what is left over. */
int store_files_recover(const char *dir, struct err_detail *e);
/* Removes an environment's folder, if it is there. What is mapped stays readable. */
bool store_files_has(const char *dir, const char *name);
void store_files_remove(const char *path);
/* Marks DIR/state.incoming as complete: from here on a crash inside the swap ends with it in place. */
int store_files_mark(const char *dir, struct err_detail *e);
int store_files_swap(const char *dir, struct err_detail *e);
/* Renames DIR/state to state.retired, and the durable DIR/state.repack to state. After an error, *is_unchanged_r says whether
 * DIR/state is certain to be what it was. */
int store_files_repacked(const char *dir, bool *is_unchanged_r, struct err_detail *e);
void store_files_drop(const char *dir, const char *name); /* store_files_remove of DIR/name */
/* Makes new files in path known to survive a power cut. */
int store_files_sync(const char *path, struct err_detail *e);
/* Atomically replaces the small file DIR/name. */
int store_files_replace(const char *dir, const char *name, struct slice text, bool sync, struct err_detail *e);
char *store_files_path(const char *dir, const char *name); /* mem_free */
/* Before anything of that format is written into the folder; DIR/format never goes back. */
int store_format_note(const char *dir, uint32_t format, bool sync, struct err_detail *e);

#endif
