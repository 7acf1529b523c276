#include "store/apply/state.h"
#include "store/copy/delta.h"
#include "store/copy/stream.h"
#include "store/tables/checkpoint.h"

#include <fcntl.h>

enum { COMMIT_BYTES = 16 << 20 }; /* of payload in one transaction: bounds its dirty pages */

enum stage { STAGE_HEADER, STAGE_BLOCKS, STAGE_COMPLETE, STAGE_FINISHED, STAGE_FAILED };

struct store_import {
    enum stage stage;
    char *dir;
    struct store_env *env; /* NULL: it is only checked */
    MDB_txn *txn;
    size_t uncommitted;
    struct buf in, sum_scratch;
    struct store_position position;
    struct sum128 digest; /* of what came */
    uint64_t records;
    bool has_state;
    struct delta_source delta; /* next NULL: there is none */
    struct delta_row row;      /* its next one; the key is empty after the last */
};

static int fail(struct store_import *i, struct err_detail *e, int rc, const char *what)
{
    i->stage = STAGE_FAILED;
    return err_set(e, rc, "metadata snapshot: %s", what);
}

int store_import_begin(const char *dir, struct store_import **i_r, struct err_detail *e)
{
    struct store_import *i = mem_zalloc(sizeof *i);
    i->dir = mem_strdup(dir);
    char *path = store_files_path(dir, "state.incoming");
    store_files_remove(path);
    int rc = store_env_open(path, NULL, MDB_NOSYNC, &i->env, e);
    mem_free(path);
    if (rc)
        store_import_abort(&i);
    else
        *i_r = i;
    return rc;
}

struct store_import *store_import_check(void)
{
    return mem_zalloc(sizeof(struct store_import));
}

/* Nothing needs to be durable before the end, but the disk writes what the transaction before made while the next one is
 * made: gigabytes that are left to the end would hold up the log's syncs for as long as they take. */
static void disk_keep_busy(struct store_import *i)
{
    int fd;
    if (mdb_env_get_fd(i->env->env, &fd) == 0)
        sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE);
}

static int commit(struct store_import *i)
{
    int rc = i->txn ? mdb_txn_commit(i->txn) : 0;
    i->txn = NULL;
    i->uncommitted = 0;
    if (rc == 0)
        disk_keep_busy(i);
    return store_env_error(rc);
}

static int header_take(struct store_import *i, struct slice h, struct err_detail *e)
{
    struct reader r = {.in = slice_from(h, 4)};
    if (memcmp(h.p, "MLX", 3))
        return fail(i, e, ERR_PROTOCOL, "unrecognized data");
    if (h.p[3] != STREAM_VERSION)
        return fail(i, e, ERR_VERSION, "unsupported stream version");
    i->position.index = read_u64(&r);
    i->position.term = read_u64(&r);
    i->position.digest.lo = read_u64(&r);
    i->position.digest.hi = read_u64(&r);
    i->position.format = read_u32(&r);
    i->position.time_ms = (int64_t)read_u64(&r);
    if (read_u64(&r) != checksum64(slice_first(h, STREAM_HEADER - 8)))
        return fail(i, e, ERR_CORRUPT, "corrupt header");
    if (i->position.format < STORE_FORMAT_FIRST || i->position.format > store_format_newest)
        return fail(i, e, ERR_VERSION, "the data format is not supported by this version");
    if (i->delta.next && i->delta.to.format != i->position.format)
        return fail(i, e, ERR_CORRUPT, "the delta has another data format");
    if (i->delta.next)
        i->position = i->delta.to;
    i->stage = STAGE_BLOCKS;
    return 0;
}

/* The header has been checked against what this program knows; the state must be what it promised. */
static bool state_promised(const struct store_import *i, struct slice value)
{
    struct state_record st;
    return record_state_read(value, &st) && st.format == i->position.format && st.time_ms == i->position.time_ms;
}

/* Each once. They come in LMDB's own order; only in its main tree names of others lie behind them. */
static int record_write(struct store_import *i, enum table t, struct slice key, struct slice value)
{
    struct placed p;
    enum tree tree = place_tree(t);
    MDB_val k = val_of(place_key(&p, t, key)), v = val_of(value);
    return mdb_put(i->txn, i->env->dbi[tree], &k, &v, tree == TREE_NOW ? MDB_NOOVERWRITE : MDB_APPEND);
}

static bool is_valid(unsigned table, struct slice key, struct slice value)
{
    return table > TABLE_POSITION && table < TABLE_N && record_valid(table, key, value);
}

static int record_add(struct store_import *i, enum table table, struct slice key, struct slice value,
                      struct err_detail *e)
{
    if (table == TABLE_STATE && !state_promised(i, value))
        return fail(i, e, ERR_PROTOCOL, "the state record does not match the header");
    sum128_add(&i->digest, record_sum(&i->sum_scratch, table, key, value));
    i->has_state |= table == TABLE_STATE;
    if (!i->env)
        return 0;
    int rc = i->txn ? 0 : mdb_txn_begin(i->env->env, NULL, 0, &i->txn);
    if (rc || (rc = record_write(i, table, key, value)))
        return fail(i, e, rc == MDB_KEYEXIST ? ERR_PROTOCOL : store_env_error(rc), mdb_strerror(rc));
    i->uncommitted += STREAM_RECORD_HEAD + key.n + value.n;
    if (i->uncommitted >= COMMIT_BYTES && (rc = commit(i)))
        return fail(i, e, rc, "commit");
    return 0;
}

static int row_next(struct store_import *i, struct err_detail *e)
{
    int rc = i->delta.next(i->delta.arg, &i->row, e);
    if (rc == ERR_NOTFOUND) {
        i->row = (struct delta_row){0};
        return 0;
    }
    if (rc)
        i->stage = STAGE_FAILED;
    return rc;
}

int store_import_apply(struct store_import *i, const struct delta_source *source, struct err_detail *e)
{
    i->delta = *source;
    return row_next(i, e);
}

static int row_take(struct store_import *i, struct err_detail *e)
{
    enum table table;
    struct key room;
    struct slice key;
    if (!i->row.exists)
        return row_next(i, e);
    if (!place_read(i->row.key.p[0], slice_from(i->row.key, 1), &table, &room, &key) ||
        !is_valid(table, key, i->row.value))
        return fail(i, e, ERR_PROTOCOL, "invalid record");
    int rc = record_add(i, table, key, i->row.value, e);
    return rc ? rc : row_next(i, e);
}

/* Negative if the delta's next row comes before that record, and 0 if it replaces it. */
static int row_order(const struct store_import *i, enum table table, struct slice key)
{
    struct placed p;
    int order = i->row.key.n ? i->row.key.p[0] - (int)place_tree(table) : 1;
    return order ? order : slice_cmp(slice_from(i->row.key, 1), place_key(&p, table, key));
}

static int record_take(struct store_import *i, struct reader *r, struct err_detail *e)
{
    unsigned table = read_u8(r);
    size_t key_n = read_u16(r), value_n = read_u32(r);
    if (key_n > KEY_MAX || value_n > STREAM_VALUE_MAX)
        return fail(i, e, ERR_PROTOCOL, "a record is too long");
    struct slice key = read_exact(r, key_n), value = read_exact(r, value_n);
    if (r->failed || !is_valid(table, key, value))
        return fail(i, e, ERR_PROTOCOL, "invalid record");
    i->records++;
    int order, rc;
    while ((order = row_order(i, table, key)) < 0)
        if ((rc = row_take(i, e)))
            return rc;
    return order == 0 ? row_take(i, e) : record_add(i, table, key, value, e);
}

static int block_take(struct store_import *i, struct slice payload, uint64_t checksum, struct err_detail *e)
{
    if (checksum64(payload) != checksum)
        return fail(i, e, ERR_CORRUPT, "corrupt block");
    int rc = 0;
    for (struct reader r = {.in = payload}; r.in.n && rc == 0;)
        rc = record_take(i, &r, e);
    return rc;
}

static int trailer_take(struct store_import *i, struct slice t, struct err_detail *e)
{
    struct reader r = {.in = slice_from(t, 4)};
    uint64_t records = read_u64(&r);
    struct sum128 digest = {.lo = read_u64(&r)};
    digest.hi = read_u64(&r);
    if (read_u64(&r) != checksum64(slice_first(t, STREAM_TRAILER - 8)))
        return fail(i, e, ERR_CORRUPT, "corrupt trailer");
    for (int rc; i->row.key.n;)
        if ((rc = row_take(i, e)))
            return rc;
    if (i->delta.next)
        digest = i->delta.to.digest;
    if (records != i->records || !sum128_eq(digest, i->digest) || !sum128_eq(digest, i->position.digest))
        return fail(i, e, ERR_CORRUPT, "the digest does not match the records");
    i->stage = STAGE_COMPLETE;
    return 0;
}

/* Takes one header, block or trailer from i->in. *more_r: there was a whole one. */
static int step(struct store_import *i, bool *more_r, struct err_detail *e)
{
    struct slice in = buf_slice(&i->in);
    size_t n = STREAM_HEADER;
    int rc;
    *more_r = false;
    if (i->stage == STAGE_BLOCKS) {
        if (in.n < 4)
            return 0;
        uint32_t payload = get_le32(in.p);
        if (payload > STREAM_BLOCK_MAX)
            return fail(i, e, ERR_PROTOCOL, "a block is too long");
        n = payload ? STREAM_BLOCK_HEAD + (size_t)payload : STREAM_TRAILER;
    }
    if (in.n < n)
        return 0;
    struct slice whole = slice_first(in, n);
    if (i->stage == STAGE_HEADER)
        rc = header_take(i, whole, e);
    else if (get_le32(whole.p) == 0)
        rc = trailer_take(i, whole, e);
    else
        rc = block_take(i, slice_from(whole, STREAM_BLOCK_HEAD), get_le64(whole.p + 4), e);
    buf_consume(&i->in, n);
    *more_r = rc == 0;
    return rc;
}

int store_import_feed(struct store_import *i, struct slice in, struct err_detail *e)
{
    bool more = true;
    int rc = 0;
    if (i->stage == STAGE_FAILED)
        return err_set(e, ERR_PROTOCOL, "metadata snapshot: the import has already failed");
    buf_append_slice(&i->in, in);
    while (rc == 0 && more && (i->stage == STAGE_HEADER || i->stage == STAGE_BLOCKS))
        rc = step(i, &more, e);
    if (rc == 0 && i->stage >= STAGE_COMPLETE && buf_len(&i->in))
        rc = fail(i, e, ERR_PROTOCOL, "unexpected data after the trailer");
    return rc;
}

static int position_write(struct store_import *i)
{
    struct position_record p = {i->position.index, i->position.term, i->position.digest};
    struct buf b = {0};
    record_position_write(&b, &p);
    int rc = i->txn ? 0 : mdb_txn_begin(i->env->env, NULL, 0, &i->txn);
    if (rc == 0)
        rc = record_write(i, TABLE_POSITION, key_position(), buf_slice(&b));
    buf_close(&b);
    return store_env_error(rc);
}

int store_import_finish(struct store_import *i, struct store_position *p_r, struct err_detail *e)
{
    if (i->stage != STAGE_COMPLETE)
        return err_set(e, ERR_PROTOCOL, "metadata snapshot: incomplete");
    if (!i->has_state && i->records)
        return fail(i, e, ERR_PROTOCOL, "the state record is missing");
    *p_r = i->position;
    if (!i->env)
        return 0;
    int rc = position_write(i);
    if (rc == 0)
        rc = commit(i);
    if (rc == 0)
        rc = store_env_error(mdb_env_sync(i->env->env, 1));
    if (rc)
        return fail(i, e, rc, "write failed");
    store_env_unref(&i->env);
    char *path = store_files_path(i->dir, "state.incoming");
    rc = checkpoint_reserve(path, e);
    mem_free(path);
    if (rc || (rc = store_format_note(i->dir, i->position.format, true, e)) || (rc = store_files_mark(i->dir, e)))
        return rc;
    i->stage = STAGE_FINISHED;
    return 0;
}

static void import_free(struct store_import **ip)
{
    struct store_import *i = PTR_TAKE(*ip);
    if (i->txn)
        mdb_txn_abort(i->txn);
    store_env_unref(&i->env);
    buf_close(&i->in);
    buf_close(&i->sum_scratch);
    mem_free(i->dir);
    mem_free(i);
}

void store_import_abort(struct store_import **ip)
{
    if (!*ip)
        return;
    char *path = (*ip)->dir ? store_files_path((*ip)->dir, "state.incoming") : NULL;
    import_free(ip);
    if (path)
        store_files_remove(path);
    mem_free(path);
}

int store_import_swap(struct store *s, struct store_import **i, struct err_detail *e)
{
    ENSURE(!s->txn && (*i)->stage == STAGE_FINISHED && strcmp((*i)->dir, s->dir) == 0);
    int rc = store_files_swap(s->dir, e);
    if (rc == 0)
        rc = store_import_reopen(s, e);
    import_free(i);
    return rc;
}
