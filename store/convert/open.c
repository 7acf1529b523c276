/* Read-only access to a metadata store of the unnumbered format. */
#include "store/check/pages.h"
#include "store/convert/internal.h"
#include "store/tables/fields.h"

#define S struct state_record
static const struct field state_fields[] = {
    U64(S, next_account), U64(S, next_mailbox), U64(S, next_email), U64(S, time_ms),
    U32(S, format),       U64(S, accounts),     U64(S, mailboxes),  U64(S, messages),
    U64(S, bodies),       U64(S, body_bytes),   FIELDS_END};

struct verification {
    struct buf scratch[PAGES_READERS_MAX];
    struct sum128 digest[PAGES_READERS_MAX];
    struct position_record position;
};

/* Version 2 ends with a checksum. Version 1 has none. */
static bool position_read(struct slice value, struct position_record *p)
{
    struct reader in = {.in = value};
    uint8_t version = read_u8(&in);
    p->index = read_u64(&in);
    p->term = read_u64(&in);
    p->digest.lo = read_u64(&in);
    p->digest.hi = read_u64(&in);
    uint64_t checksum = checksum64(slice_first(value, value.n - in.in.n));
    return (version == 1 || (version == 2 && read_u64(&in) == checksum)) && !in.failed && in.in.n == 0;
}

static int table_number(void *, struct slice name)
{
    for (int t = 0; t < OLD_TABLE_N; t++)
        if (slice_eq(name, slice_str(table_name((enum table)t))))
            return t;
    return -1;
}

static bool record_verify(void *arg, unsigned reader, int table, struct slice key, struct slice value)
{
    struct verification *v = arg;
    if (table == TABLE_POSITION)
        return position_read(value, &v->position);
    if (table != PAGES_TOP)
        sum128_add(&v->digest[reader], record_sum(&v->scratch[reader], (enum table)table, key, value));
    return table != PAGES_TOP;
}

static int verify(const char *path, uint64_t *index_r, struct err_detail *e)
{
    struct verification v = {0};
    struct pages_check check = {.arg = &v, .table = table_number, .record = record_verify};
    struct err_detail why = {"the records do not match their stored digest"};
    struct sum128 digest = {0, 0};
    int rc = pages_check_folder(path, false, &check, &why);
    for (unsigned i = 0; i < PAGES_READERS_MAX; i++) {
        sum128_add(&digest, v.digest[i]);
        buf_close(&v.scratch[i]);
    }
    if (rc == 0 && !sum128_eq(digest, v.position.digest))
        rc = ERR_CORRUPT;
    *index_r = v.position.index;
    if (rc == ERR_CORRUPT)
        return err_set(e, rc, "the metadata store in %s is corrupt, or not in the unnumbered format: %s", path,
                       why.text);
    return rc ? err_set(e, rc, "%s", why.text) : 0;
}

/* Without MDB_NOLOCK even a reader writes to lock.mdb. */
static int tables_open(struct old_store *o, const char *path, struct err_detail *e)
{
    int rc = mdb_env_create(&o->env);
    if (rc == 0)
        rc = mdb_env_set_maxdbs(o->env, OLD_TABLE_N);
    if (rc == 0)
        rc = mdb_env_set_mapsize(o->env, 1); /* LMDB raises it to the size of the data */
    if (rc == 0)
        rc = mdb_env_open(o->env, path, MDB_RDONLY | MDB_NOLOCK | MDB_NOTLS, 0);
    if (rc == 0)
        rc = mdb_txn_begin(o->env, NULL, MDB_RDONLY, &o->txn);
    for (int t = 0; t < OLD_TABLE_N && rc == 0; t++)
        rc = mdb_dbi_open(o->txn, table_name((enum table)t), 0, &o->dbi[t]);
    return rc ? err_set(e, store_env_error(rc), "cannot open %s: %s", path, mdb_strerror(rc)) : 0;
}

bool old_get(struct old_store *o, enum table t, struct slice key, struct slice *value_r)
{
    MDB_val k = val_of(key), value;
    if (mdb_get(o->txn, o->dbi[t], &k, &value) != 0)
        return false;
    *value_r = slice_of(value);
    return true;
}

int old_store_open(const char *dir, struct old_store **o_r, struct old_store_info *info_r, struct err_detail *e)
{
    struct old_store *o = mem_zalloc(sizeof *o);
    struct slice state, secret;
    char *path = store_files_path(dir, "state");
    o->dir = mem_strdup(dir);
    int rc = verify(path, &info_r->index, e);
    if (rc == 0)
        rc = tables_open(o, path, e);
    mem_free(path);
    if (rc == 0 &&
        !(old_get(o, TABLE_STATE, key_state(), &state) && fields_read_all(state, state_fields, &o->state) &&
          old_get(o, TABLE_SETTING, SLICE_LITERAL("ca.key"), &secret) && record_bytes_read(secret, &info_r->secret)))
        rc = err_set(e, ERR_NOTFOUND, "%s has no cluster data: the node never joined, or was still copying it", dir);
    info_r->time_ms = o->state.time_ms;
    if (rc)
        old_store_close(&o);
    *o_r = o;
    return rc;
}

void old_store_close(struct old_store **op)
{
    struct old_store *o = PTR_TAKE(*op);
    if (!o)
        return;
    if (o->txn)
        mdb_txn_abort(o->txn);
    if (o->env)
        mdb_env_close(o->env);
    mem_free(o->dir);
    mem_free(o);
}
