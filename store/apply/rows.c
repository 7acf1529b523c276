/* Reads and writes single rows in a batch, and maintains the digest. Applier thread.
 *
 * A command on many messages works at a dozen places in the trees, and stays near each of them. Each place therefore has its own
 * LMDB cursor, which tries its current page before it descends from the root. */
#include "store/apply/state.h"
#include "store/apply/tracker.h"
#include "store/tables/email_schema.h"

enum { PLACE_ACCOUNT_ORDER = (int)TABLE_N + ROW_ROLE + 1, PAGE_BYTES = 4096 };
_Static_assert(PLACE_ACCOUNT_ORDER + 1 == ROW_PLACES, "each kind of row has a cursor");

static unsigned place_of(enum table t, struct slice key)
{
    if (t != TABLE_EMAIL || key.n < 17 || key.p[8] > ROW_ROLE)
        return t;
    return key.p[8] == ROW_ORDER && key_email_number(key, 0) == 0 ? PLACE_ACCOUNT_ORDER : (unsigned)TABLE_N + key.p[8];
}

static bool succeeded(struct store *s, enum table t, int rc)
{
    if (rc)
        batch_fail(s, rc == MDB_KEYEXIST || rc == MDB_NOTFOUND ? ERR_CORRUPT : store_env_error(rc), table_name(t), rc);
    return rc == 0;
}

struct row {
    MDB_cursor *cursor;
    MDB_val key, value;
    struct placed placed;
};

/* False: the batch has failed, or no row can have that key. */
static bool row_init(struct store *s, enum table t, struct slice key, struct row *r)
{
    MDB_cursor **cursor = &s->rows.cursor[place_of(t, key)];
    if (s->failed || (!*cursor && !succeeded(s, t, mdb_cursor_open(s->txn, s->env->dbi[place_tree(t)], cursor))))
        return false;
    r->cursor = *cursor;
    r->key = val_of(place_key(&r->placed, t, key));
    return r->key.mv_size > 0;
}

static bool row_find(struct store *s, enum table t, struct slice key, MDB_cursor_op op, struct row *r)
{
    int rc = row_init(s, t, key, r) ? mdb_cursor_get(r->cursor, &r->key, &r->value, op) : MDB_NOTFOUND;
    return rc != MDB_NOTFOUND && succeeded(s, t, rc);
}

bool batch_get(struct store *s, enum table t, struct slice key, struct slice *value_r)
{
    struct row r;
    if (!row_find(s, t, key, MDB_SET, &r))
        return false;
    *value_r = slice_of(r.value);
    return true;
}

bool batch_first(struct store *s, enum table t, struct slice prefix, struct slice *key_r, struct slice *value_r)
{
    struct row r;
    enum table found;
    if (!row_find(s, t, prefix, MDB_SET_RANGE, &r) ||
        !place_read(place_tree(t), slice_of(r.key), &found, &s->rows.found, key_r))
        return false;
    *value_r = slice_of(r.value);
    return found == t && key_starts(*key_r, prefix);
}

static void digest_add(struct store *s, enum table t, struct slice key, struct slice value)
{
    if (t == TABLE_POSITION)
        return;
    sum128_add(&s->digest, record_sum(&s->sum_scratch, t, key, value));
    tracker_note(s->tracker, t, key, (struct sum128){0});
}

/* When a record is replaced, this must come before digest_add (tracker.h). */
static void digest_sub(struct store *s, enum table t, struct slice key, struct slice value)
{
    if (t == TABLE_POSITION)
        return;
    const struct sum128 sum = record_sum(&s->sum_scratch, t, key, value);
    sum128_sub(&s->digest, sum);
    tracker_note(s->tracker, t, key, sum);
}

/* LMDB does not report its dirty pages, so this counts the blocks of memory that writes have touched. */
static void page_count(struct batch_rows *rows, MDB_cursor *cursor)
{
    MDB_val key;
    if (mdb_cursor_get(cursor, &key, NULL, MDB_GET_CURRENT))
        return;
    size_t block = (uintptr_t)key.mv_data / PAGE_BYTES % (8 * sizeof rows->touched);
    uint8_t bit = (uint8_t)(1 << block % 8);
    rows->pages += !(rows->touched[block / 8] & bit);
    rows->touched[block / 8] |= bit;
}

static bool is_storable(struct store *s, enum table t, struct slice key)
{
    if (key.n > KEY_MAX && !s->failed)
        s->rollback = table_name(t);
    return key.n <= KEY_MAX;
}

static void row_write(struct store *s, enum table t, struct slice key, struct slice value, bool may_replace)
{
    struct row r;
    if (!is_storable(s, t, key) || !row_init(s, t, key, &r))
        return;
    r.value = val_of(value);
    int rc = mdb_cursor_put(r.cursor, &r.key, &r.value, MDB_NOOVERWRITE);
    if (rc == MDB_KEYEXIST && may_replace) {
        struct slice old = slice_of(r.value);
        if (slice_eq(old, value))
            return;
        digest_sub(s, t, key, old);
        r.value = val_of(value);
        rc = mdb_cursor_put(r.cursor, &r.key, &r.value, old.n == value.n ? MDB_CURRENT : 0);
    }
    if (!succeeded(s, t, rc))
        return;
    digest_add(s, t, key, value);
    page_count(&s->rows, r.cursor);
}

void batch_put(struct store *s, enum table t, struct slice key, struct slice value)
{
    row_write(s, t, key, value, true);
}

void batch_insert(struct store *s, enum table t, struct slice key, struct slice value)
{
    row_write(s, t, key, value, false);
}

void batch_del(struct store *s, enum table t, struct slice key)
{
    struct row r;
    if (!is_storable(s, t, key) || !succeeded(s, t, row_find(s, t, key, MDB_SET, &r) ? 0 : MDB_NOTFOUND))
        return;
    digest_sub(s, t, key, slice_of(r.value));
    if (succeeded(s, t, mdb_cursor_del(r.cursor, 0)))
        page_count(&s->rows, r.cursor);
}

void batch_rows_close(struct batch_rows *rows)
{
    for (unsigned i = 0; i < ROW_PLACES; i++)
        if (rows->cursor[i])
            mdb_cursor_close(rows->cursor[i]);
    memset(rows, 0, sizeof *rows);
}
