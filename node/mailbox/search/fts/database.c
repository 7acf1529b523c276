/* The SQLite connection of an index: schema, statements, transactions and errors. */
#include "node/mailbox/search/fts/internal.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

enum { BUSY_MS = 5000, SQL_MAX = 1024 };

static const char schema[] = "CREATE TABLE shards(id INTEGER PRIMARY KEY, inverted, sliced, removed, bytes, finished);"
                             "CREATE TABLE places(key INTEGER PRIMARY KEY, place);"
                             "CREATE TABLE blocks(place INTEGER PRIMARY KEY, texts);"
                             "CREATE TABLE filters(place INTEGER PRIMARY KEY, bits);"
                             "CREATE TABLE blobs(id INTEGER PRIMARY KEY, data);";

/* ---- errors ---- */

static int error_of(int code)
{
    switch (code) {
    case SQLITE_IOERR_NOMEM:
    case SQLITE_NOMEM:
        mem_lacking(0);
    case SQLITE_IOERR_DATA:
    case SQLITE_IOERR_CORRUPTFS:
        return ERR_CORRUPT;
    case SQLITE_READONLY_DBMOVED:
        return ERR_STALE;
    default:
        break;
    }
    switch (code & 0xff) {
    case SQLITE_OK:
    case SQLITE_ROW:
    case SQLITE_DONE:
        return 0;
    case SQLITE_ERROR: /* such as a missing table */
    case SQLITE_CONSTRAINT:
    case SQLITE_CORRUPT:
    case SQLITE_NOTADB:
        return ERR_CORRUPT;
    case SQLITE_BUSY:
        return ERR_BUSY;
    case SQLITE_FULL:
        return ERR_NOSPACE;
    default:
        return ERR_IO;
    }
}

void fts_fail(struct fts *f, int error)
{
    if (!f->error)
        f->error = error;
}

bool fts_check(struct fts *f, int sqlite_code)
{
    fts_fail(f, error_of(sqlite_code));
    return !f->error;
}

/* ---- statements ---- */

void fts_exec(struct fts *f, const char *format, ...)
{
    char sql[SQL_MAX];
    va_list args;

    va_start(args, format);
    ENSURE(vsnprintf(sql, sizeof sql, format, args) < SQL_MAX);
    va_end(args);
    if (!f->error)
        fts_check(f, sqlite3_exec(f->db, sql, NULL, NULL, NULL));
}

sqlite3_stmt *fts_sql(struct fts *f, const char *sql, size_t n, const int64_t *numbers)
{
    unsigned at = 0;

    for (; f->statements[at].sql && f->statements[at].sql != sql; at++)
        ENSURE(at + 1 < FTS_STATEMENTS_MAX);
    if (!f->statements[at].sql) {
        f->statements[at].sql = sql;
        if (!f->error)
            fts_check(f, sqlite3_prepare_v2(f->db, sql, -1, &f->statements[at].prepared, NULL));
    }
    if (f->error)
        return NULL;
    sqlite3_stmt *s = f->statements[at].prepared;
    sqlite3_reset(s);
    for (size_t i = 0; i < n; i++)
        sqlite3_bind_int64(s, (int)i + 1, numbers[i]);
    return s;
}

bool fts_row(struct fts *f, sqlite3_stmt *s)
{
    int code = f->error ? SQLITE_DONE : sqlite3_step(s);
    if (code == SQLITE_ROW)
        return true;
    fts_check(f, code);
    sqlite3_reset(s);
    return false;
}

int64_t fts_number(struct fts *f, sqlite3_stmt *s)
{
    int64_t n = fts_row(f, s) ? sqlite3_column_int64(s, 0) : 0;
    sqlite3_reset(s);
    return n;
}

void fts_run_with(struct fts *f, sqlite3_stmt *s, struct slice last_parameter)
{
    if (s)
        fts_check(f, sqlite3_bind_blob64(s, sqlite3_bind_parameter_count(s), last_parameter.p, last_parameter.n,
                                         SQLITE_STATIC));
    fts_row(f, s);
}

struct slice fts_column(sqlite3_stmt *s, int column)
{
    const void *p = sqlite3_column_blob(s, column);
    return slice_make(p, (size_t)sqlite3_column_bytes(s, column));
}

void fts_blob_get(struct fts *f, int64_t id, struct buf *out)
{
    for (sqlite3_stmt *s = FTS_SQL(f, "SELECT data FROM blobs WHERE id = ?", id); fts_row(f, s);)
        buf_append_slice(out, fts_column(s, 0));
}

void fts_blob_put(struct fts *f, int64_t id, struct slice data)
{
    fts_run_with(f, FTS_SQL(f, "REPLACE INTO blobs VALUES(?, ?)", id), data);
}

void fts_blobs_delete(struct fts *f, int64_t from, int64_t end)
{
    fts_row(f, FTS_SQL(f, "DELETE FROM blobs WHERE id >= ? AND id < ?", from, end));
}

struct slice fts_chunks_get(struct fts *f, int64_t first, size_t at, size_t n, struct buf *chunks)
{
    buf_truncate(chunks, 0);
    for (size_t i = at / FTS_CHUNK_BYTES; i * FTS_CHUNK_BYTES < at + n; i++)
        fts_blob_get(f, first + (int64_t)i, chunks);
    if (buf_len(chunks) < at % FTS_CHUNK_BYTES + n)
        fts_fail(f, ERR_CORRUPT);
    return f->error ? slice_make(NULL, 0) : slice_make(chunks->base + at % FTS_CHUNK_BYTES, n);
}

void fts_chunks_put(struct fts *f, int64_t first, struct slice data)
{
    for (size_t at = 0; at < data.n; at += FTS_CHUNK_BYTES)
        fts_blob_put(f, first++, slice_first(slice_from(data, at), FTS_CHUNK_BYTES));
}

/* ---- transactions ---- */

/* A handle on a deleted file would take the journal of the file's successor for its own. */
static void identity_check(struct fts *f)
{
    int has_moved = 0;

    sqlite3_file_control(f->db, "main", SQLITE_FCNTL_HAS_MOVED, &has_moved);
    if (has_moved)
        f->error = ERR_STALE;
}

static int user_version(int version)
{
    return (int)(fts_mark_of(version) % INT_MAX) + 1;
}

void fts_write_begin(struct fts *f)
{
    if (f->is_writing)
        return;
    identity_check(f);
    fts_exec(f, "BEGIN IMMEDIATE");
    int version = user_version(FTS_FILE_VERSION);
    if (f->found_version != version)
        fts_exec(f, "PRAGMA user_version = %d", version);
    f->found_version = version;
    f->is_writing = true;
}

int fts_commit(struct fts *f)
{
    shard_save(f);
    if (f->is_writing)
        fts_exec(f, "COMMIT");
    f->is_writing = false;
    return f->error;
}

void fts_read_begin(struct fts *f)
{
    shard_save(f);
    if (f->is_writing)
        return;
    identity_check(f);
    fts_exec(f, "BEGIN");
}

int fts_read_end(struct fts *f)
{
    if (f->is_writing)
        return f->error;
    if (!sqlite3_get_autocommit(f->db))
        fts_check(f, sqlite3_exec(f->db, "ROLLBACK", NULL, NULL, NULL));
    identity_check(f);
    return f->error;
}

int fts_state(struct fts *f, struct buf *out)
{
    fts_blob_get(f, 0, out);
    return f->error;
}

int fts_state_set(struct fts *f, struct slice state)
{
    fts_write_begin(f);
    fts_blob_put(f, 0, state);
    return f->error;
}

/* ---- opening ---- */

static void schema_create(struct fts *f, int version)
{
    int reserved = FTS_CHECKSUM_BYTES;

    fts_exec(f, "PRAGMA page_size = %d", FTS_PAGE_BYTES);
    fts_check(f, sqlite3_file_control(f->db, "main", SQLITE_FCNTL_RESERVE_BYTES, &reserved));
    fts_exec(f, "PRAGMA auto_vacuum = FULL; BEGIN; %s PRAGMA user_version = %d; COMMIT", schema, version);
}

static void connection_prepare(struct fts *f, enum fts_mode mode)
{
    int version = user_version(FTS_FILE_VERSION);

    sqlite3_busy_timeout(f->db, BUSY_MS);
    int64_t found = fts_number(f, fts_sql(f, "PRAGMA user_version", 0, NULL));
    f->found_version = found ? (int)found : version;
    if (found == 0 && mode == FTS_WRITE)
        schema_create(f, version);
    else if (found != version && found != user_version(FTS_VERSION))
        fts_fail(f, found ? ERR_VERSION : ERR_NOTFOUND);
    if (mode == FTS_WRITE) /* a spill would lock readers out before the commit */
        fts_exec(f, "PRAGMA secure_delete = ON; PRAGMA cache_spill = OFF; PRAGMA temp_store = MEMORY");
    else
        fts_exec(f, "PRAGMA cache_size = 64");
}

/* SQLite would create it readable by all. */
static int file_create(const char *path)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return fd >= 0 ? close(fd) : errno == EEXIST ? 0 : -1;
}

int fts_open(const char *path, enum fts_mode mode, struct fts **fts_r)
{
    *fts_r = NULL;
    if ((mode == FTS_WRITE ? file_create(path) : access(path, F_OK)) < 0)
        return err_from_errno(errno);
    struct fts *f = mem_zalloc(sizeof *f);
    /* A reader too must be able to roll back the journal of a crash. */
    int flags = SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_EXRESCODE;
    if (fts_check(f, sqlite3_open_v2(path, &f->db, flags, fts_vfs())))
        connection_prepare(f, mode);
    int error = f->error;
    if (error)
        fts_close(&f);
    *fts_r = f;
    return error;
}

void fts_close(struct fts **p)
{
    struct fts *f = PTR_TAKE(*p);
    if (!f)
        return;
    for (unsigned i = 0; i < FTS_STATEMENTS_MAX; i++)
        sqlite3_finalize(f->statements[i].prepared);
    ENSURE(sqlite3_close(f->db) == SQLITE_OK);
    buf_close(&f->changed.entries);
    buf_close(&f->block.texts);
    for (unsigned i = 0; i < FTS_DICTIONARIES_MAX; i++)
        buf_close(&f->dictionaries[i].text);
    ZSTD_freeCCtx(f->compressor);
    ZSTD_freeDCtx(f->decompressor);
    mem_free(f);
}

void fts_unlink(const char *path)
{
    char journal[PATH_MAX];

    unlink(path); /* first, because it may be inconsistent without its journal */
    if (snprintf(journal, sizeof journal, "%s-journal", path) < PATH_MAX)
        unlink(journal);
}
