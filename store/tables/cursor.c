#include "base/log.h"
#include "store/tables/env.h"

#include <errno.h>

/* Cursors over tables, and over all of them. */

int table_cursor_open(struct table_cursor *c, MDB_txn *txn, const struct store_env *env, enum table t)
{
    c->table = t;
    c->tree = place_tree(t);
    int rc = mdb_cursor_open(txn, env->dbi[c->tree], &c->mdb);
    if (rc)
        c->mdb = NULL;
    return rc;
}

void table_cursor_close(struct table_cursor *c)
{
    if (c->mdb)
        mdb_cursor_close(c->mdb);
    c->mdb = NULL;
}

struct table_cursor *view_cursor(struct store_view *v, enum table t)
{
    struct table_cursor *c = mem_alloc(sizeof *c);
    int rc = table_cursor_open(c, v->txn, v->env, t);
    if (rc) {
        log_event(LOG_ERROR, "store cursor failed", LOG_S("table", table_name(t)), LOG_S("why", mdb_strerror(rc)));
        store_env_read_failed(v->env, rc);
    }
    return c;
}

void view_cursor_close(struct table_cursor *c)
{
    table_cursor_close(c);
    mem_free(c);
}

static int cursor_move(struct table_cursor *c, MDB_val *k, MDB_val *value, MDB_cursor_op op)
{
    if (!c->mdb)
        return MDB_NOTFOUND;
    int rc = mdb_cursor_get(c->mdb, k, value, op);
    if (rc)
        store_env_read_failed(mdb_env_get_userctx(mdb_txn_env(mdb_cursor_txn(c->mdb))), rc);
    return rc;
}

/* Where the table ends another one begins. */
static bool cursor_get(struct table_cursor *c, MDB_val *k, struct slice *key_r, struct slice *value_r, MDB_cursor_op op)
{
    MDB_val value;
    enum table t;
    int rc = cursor_move(c, k, &value, op);
    if (rc || !place_read(c->tree, slice_of(*k), &t, &c->key, key_r) || t != c->table)
        return false;
    *value_r = slice_of(value);
    return true;
}

bool cursor_seek(struct table_cursor *c, struct slice key, struct slice *key_r, struct slice *value_r)
{
    struct placed p;
    MDB_val k = val_of(place_key(&p, c->table, key));
    return cursor_get(c, &k, key_r, value_r, MDB_SET_RANGE);
}

bool cursor_next(struct table_cursor *c, struct slice *key_r, struct slice *value_r)
{
    MDB_val k;
    return cursor_get(c, &k, key_r, value_r, MDB_NEXT);
}

bool cursor_before(struct table_cursor *c, struct slice key, struct slice *key_r, struct slice *value_r)
{
    struct placed p;
    MDB_val k = val_of(place_key(&p, c->table, key)), value;
    int rc = cursor_move(c, &k, &value, MDB_SET_RANGE);
    if (rc && rc != MDB_NOTFOUND)
        return false;
    return cursor_get(c, &k, key_r, value_r, rc == MDB_NOTFOUND ? MDB_LAST : MDB_PREV);
}

bool cursor_previous(struct table_cursor *c, struct slice *key_r, struct slice *value_r)
{
    MDB_val k;
    return cursor_get(c, &k, key_r, value_r, MDB_PREV);
}

/* ---- all records ---- */

static bool is_tree_name(struct slice key)
{
    for (unsigned t = 0; t < TREE_N; t++)
        if (tree_name(t) && slice_eq(key, slice_str(tree_name(t))))
            return true;
    return false;
}

void record_walk_begin(struct record_walk *w, struct store_view *v)
{
    *w = (struct record_walk){.v = v};
}

/* The next one in the order of LMDB; false: the last tree is through. */
static bool walk_step(struct record_walk *w, MDB_val *k, MDB_val *value)
{
    while (w->tree < TREE_N) {
        MDB_cursor_op op = w->mdb ? MDB_NEXT : MDB_FIRST;
        int rc = w->mdb ? 0 : mdb_cursor_open(w->v->txn, w->v->env->dbi[w->tree], &w->mdb);
        if (rc == 0 && (rc = mdb_cursor_get(w->mdb, k, value, op)) == 0)
            return true;
        if (rc == ENOMEM)
            mem_lacking(0);
        if (rc != MDB_NOTFOUND)
            store_env_damaged(w->v->env, mdb_strerror(rc));
        record_walk_end(w);
        w->tree++;
    }
    return false;
}

bool record_walk_next(struct record_walk *w, enum table *t_r, struct slice *key_r, struct slice *value_r)
{
    MDB_val k, value;
    while (walk_step(w, &k, &value)) {
        *value_r = slice_of(value);
        if (place_read(w->tree, slice_of(k), t_r, &w->key, key_r))
            return true;
        if (w->tree != TREE_NOW || !is_tree_name(slice_of(k)))
            store_env_damaged(w->v->env, "a record that belongs to no table");
    }
    return false;
}

void record_walk_end(struct record_walk *w)
{
    if (w->mdb)
        mdb_cursor_close(w->mdb);
    w->mdb = NULL;
}
