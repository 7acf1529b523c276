#include "store/peek.h"

#include "store/tables/checkpoint.h"
#include "store/tables/env.h"

static int setting_read(MDB_env *env, const char *name, struct buf *out)
{
    struct placed placed;
    struct slice text;
    MDB_val key = val_of(place_key(&placed, TABLE_SETTING, slice_str(name)));
    MDB_val value;
    MDB_txn *txn;
    MDB_dbi dbi;
    int rc = mdb_txn_begin(env, NULL, MDB_RDONLY, &txn);
    if (rc)
        return rc;
    rc = mdb_dbi_open(txn, tree_name(place_tree(TABLE_SETTING)), 0, &dbi);
    if (rc == 0)
        rc = mdb_get(txn, dbi, &key, &value);
    if (rc == 0 && !record_bytes_read(slice_of(value), &text))
        rc = MDB_CORRUPTED;
    if (rc == 0)
        buf_append_slice(out, text);
    mdb_txn_abort(txn);
    return rc;
}

static int folder_read(const char *path, const char *name, struct buf *out)
{
    MDB_env *env;
    int rc = mdb_env_create(&env);
    if (rc)
        return ERR_IO;
    rc = mdb_env_set_maxdbs(env, TREE_N);
    if (rc == 0)
        rc = mdb_env_open(env, path, MDB_RDONLY | MDB_NOTLS, 0600);
    if (rc == 0)
        rc = setting_read(env, name, out);
    mdb_env_close(env);
    return rc == MDB_NOTFOUND ? ERR_NOTFOUND : store_env_error(rc);
}

int store_setting_peek(const char *dir, bool live, const char *name, struct buf *out)
{
    struct err_detail e;
    int rc = live ? 0 : store_files_recover(dir, &e);
    if (rc || !store_files_has(dir, "state"))
        return rc ? rc : ERR_NOTFOUND;
    char *path = store_files_path(dir, "state");
    rc = live ? 0 : checkpoint_restore(path, &e);
    if (rc == 0)
        rc = folder_read(path, name, out);
    mem_free(path);
    return rc;
}
