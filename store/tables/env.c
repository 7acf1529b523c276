#include "store/tables/env.h"

#include "base/log.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>

enum { READERS_DEFAULT = 512, IDLE_MAX = 64, NEAR_FROM = 8 };

int store_env_error(int rc)
{
    switch (rc) {
    case 0:
        return 0;
    case MDB_NOTFOUND:
        return ERR_NOTFOUND;
    case MDB_MAP_FULL:
    case ENOSPC:
    case EDQUOT:
        return ERR_NOSPACE;
    case MDB_READERS_FULL:
        return ERR_BUSY;
    case MDB_VERSION_MISMATCH:
        return ERR_VERSION;
    case MDB_CORRUPTED:
    case MDB_PAGE_NOTFOUND:
    case MDB_INVALID:
    case MDB_PANIC:
    case MDB_CURSOR_FULL: /* deeper than any tree can be */
        return ERR_CORRUPT;
    default:
        return ERR_IO;
    }
}

void store_env_damaged(struct store_env *env, const char *what)
{
    if (!atomic_exchange(&env->is_damaged, true))
        log_event(LOG_ERROR, "the state is damaged", LOG_S("met", what));
    if (env->damaged)
        env->damaged(env->damaged_arg, what);
}

void store_env_read_failed(struct store_env *env, int rc)
{
    if (rc == ENOMEM)
        mem_lacking(0);
    /* KEY_IMPOSSIBLE gives MDB_BAD_VALSIZE. MDB_BAD_TXN only follows another failure in the same transaction. */
    if (rc != MDB_NOTFOUND && rc != MDB_BAD_VALSIZE && rc != MDB_BAD_TXN)
        store_env_damaged(env, mdb_strerror(rc));
}

/* LMDB's default order. Keys are short, so a call of memcmp costs more than the comparison. */
static int key_order(const MDB_val *a, const MDB_val *b)
{
    const uint8_t *p = a->mv_data, *q = b->mv_data;
    size_t n = a->mv_size < b->mv_size ? a->mv_size : b->mv_size;
    for (; n >= 8; n -= 8, p += 8, q += 8)
        if (get_be64(p) != get_be64(q))
            return get_be64(p) < get_be64(q) ? -1 : 1;
    for (; n > 0; n--, p++, q++)
        if (*p != *q)
            return *p - *q;
    return (a->mv_size > b->mv_size) - (a->mv_size < b->mv_size);
}

static int trees_open(struct store_env *env)
{
    MDB_txn *txn;
    int rc = mdb_txn_begin(env->env, NULL, 0, &txn);
    if (rc)
        return rc;
    for (unsigned t = 0; t < TREE_N && rc == 0; t++)
        rc = mdb_dbi_open(txn, tree_name(t), MDB_CREATE, &env->dbi[t]);
    for (unsigned t = 0; t < TREE_N && rc == 0; t++)
        rc = mdb_set_compare(txn, env->dbi[t], key_order);
    if (rc) {
        mdb_txn_abort(txn);
        return rc;
    }
    return mdb_txn_commit(txn);
}

int store_env_open(const char *path, const struct store_options *o, unsigned flags, struct store_env **env_r,
                   struct err_detail *e)
{
    if (mkdir(path, 0700) && errno != EEXIST)
        return err_set(e, ERR_IO, "cannot create directory %s: %s", path, strerror(errno));
    struct store_env *env = mem_zalloc(sizeof *env);
    atomic_init(&env->refs, 1);
    pthread_mutex_init(&env->lock, NULL);
    if (o) {
        env->damaged = o->damaged;
        env->damaged_arg = o->arg;
    }
    unsigned readers = o && o->readers_max ? o->readers_max : READERS_DEFAULT;
    int dead;
    int rc = mdb_env_create(&env->env);
    if (rc == 0)
        rc = mdb_env_set_userctx(env->env, env);
    if (rc == 0)
        rc = mdb_env_set_mapsize(env->env, o && o->map_size ? o->map_size : store_map_size(path));
    if (rc == 0)
        rc = mdb_env_set_maxdbs(env->env, TREE_N + 1);
    if (rc == 0)
        rc = mdb_env_set_maxreaders(env->env, readers);
    if (rc == 0)
        rc = mdb_env_open(env->env, path, MDB_NOTLS | MDB_NORDAHEAD | flags, 0600);
    if (rc == 0)
        rc = mdb_reader_check(env->env, &dead);
    if (rc == 0)
        rc = trees_open(env);
    if (rc) {
        store_env_unref(&env);
        return err_set(e, store_env_error(rc), "open %s: %s", path, mdb_strerror(rc));
    }
    *env_r = env;
    return 0;
}

struct store_env *store_env_ref(struct store_env *env)
{
    atomic_fetch_add(&env->refs, 1);
    return env;
}

void store_env_unref(struct store_env **envp)
{
    struct store_env *env = PTR_TAKE(*envp);
    if (!env || atomic_fetch_sub(&env->refs, 1) != 1)
        return;
    while (env->idle) {
        struct store_view *v = env->idle;
        env->idle = v->next;
        mdb_txn_abort(v->txn);
        mem_free(v);
    }
    if (env->env)
        mdb_env_close(env->env);
    pthread_mutex_destroy(&env->lock);
    mem_free(env);
}

static struct store_view *idle_take(struct store_env *env)
{
    pthread_mutex_lock(&env->lock);
    struct store_view *v = env->idle;
    if (v) {
        env->idle = v->next;
        env->idle_n--;
    }
    pthread_mutex_unlock(&env->lock);
    return v;
}

static bool idle_give(struct store_env *env, struct store_view *v)
{
    pthread_mutex_lock(&env->lock);
    bool room = env->idle_n < IDLE_MAX;
    if (room) {
        v->next = env->idle;
        env->idle = v;
        env->idle_n++;
    }
    pthread_mutex_unlock(&env->lock);
    return room;
}

int store_env_view(struct store_env *env, struct store_view **v_r)
{
    struct store_view *v = idle_take(env);
    int rc;
    if (v) {
        rc = mdb_txn_renew(v->txn);
    } else {
        v = mem_zalloc(sizeof *v);
        rc = mdb_txn_begin(env->env, NULL, MDB_RDONLY, &v->txn);
    }
    if (rc) {
        if (v->txn)
            mdb_txn_abort(v->txn);
        mem_free(v);
        if (rc == MDB_PANIC) /* a meta page could not be written, and LMDB refuses everything since */
            store_env_damaged(env, mdb_strerror(rc));
        return store_env_error(rc);
    }
    v->env = store_env_ref(env);
    struct slice value;
    struct position_record p;
    bool has = view_get(v, TABLE_POSITION, key_position(), &value) &&
               view_whole(v, TABLE_POSITION, record_position_read(value, &p));
    v->ownership_known = v->ownership_known && has && v->index == p.index;
    v->shows_copies = false;
    v->index = has ? p.index : 0;
    v->parts_mailbox = v->viewer = v->came.id = v->turned.id = v->new_part = 0;
    v->yield = NULL;
    *v_r = v;
    return 0;
}

void store_view_close(struct store_view **vp)
{
    struct store_view *v = PTR_TAKE(*vp);
    if (!v)
        return;
    struct store_env *env = PTR_TAKE(v->env);
    for (unsigned t = 0; t < TREE_N; t++) {
        if (v->near[t])
            mdb_cursor_close(v->near[t]);
        v->near[t] = NULL;
        v->gets[t] = 0;
    }
    buf_close(&v->memberships);
    mdb_txn_reset(v->txn);
    if (!idle_give(env, v)) {
        mdb_txn_abort(v->txn);
        mem_free(v);
    }
    store_env_unref(&env);
}

uint64_t store_users_changed_index(const struct store_view *v)
{
    return v->env->users_changed_index;
}

uint64_t store_view_index(const struct store_view *v)
{
    return v->index;
}

bool view_get(struct store_view *v, enum table t, struct slice key, struct slice *value_r)
{
    struct placed p;
    MDB_val k = val_of(place_key(&p, t, key)), value;
    enum tree tree = place_tree(t);
    int rc = v->near[tree] ? mdb_cursor_get(v->near[tree], &k, &value, MDB_SET)
                           : mdb_get(v->txn, v->env->dbi[tree], &k, &value);
    if (++v->gets[tree] == NEAR_FROM)
        (void)mdb_cursor_open(v->txn, v->env->dbi[tree], &v->near[tree]);
    if (rc) {
        store_env_read_failed(v->env, rc);
        return false;
    }
    *value_r = slice_of(value);
    return true;
}
