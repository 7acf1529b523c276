/* Verification of one stored body against its checksums and its SHA-256. The segment file is opened by name and read
 * with direct I/O, so the result describes the disk, not the page cache or a descriptor of a deleted file, and cached
 * mail is not evicted. Any thread. */
#include "store/bodies/internal.h"

#include "base/log.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

enum {
    DIRECT_ALIGN = 4096,
    WINDOW = RECORD_PIECE + 2 * DIRECT_ALIGN,
    REWRITE_MAX = 64 << 20, /* bytes of a record that is rewritten from memory */
};

/* The part of a record that was read last. */
struct window {
    int fd;
    const struct blob_place *place;
    uint8_t *data; /* WINDOW bytes, aligned */
    uint64_t from, to;
};

static ssize_t window_read(const struct window *w, size_t n)
{
    ssize_t got = pread(w->fd, w->data, n, (off_t)w->from);
    if (got < 0 && errno == EINVAL && fcntl(w->fd, F_SETFL, 0) == 0) /* the device needs another alignment */
        got = pread(w->fd, w->data, n, (off_t)w->from);
    return got;
}

/* n bytes at an offset in the record, RECORD_PIECE at most; valid until the next call. */
static int window_get(struct window *w, uint64_t offset, size_t n, struct slice *bytes_r)
{
    uint64_t at = w->place->offset + offset, left = w->place->length - offset;
    if (at < w->from || at + n > w->to) {
        w->from = at / DIRECT_ALIGN * DIRECT_ALIGN;
        uint64_t wanted = at - w->from + (left < RECORD_PIECE ? left : RECORD_PIECE);
        ssize_t got = window_read(w, (size_t)((wanted + DIRECT_ALIGN - 1) / DIRECT_ALIGN * DIRECT_ALIGN));
        if (got < 0)
            return errno == ENOMEM || errno == EINTR ? ERR_UNAVAILABLE : ERR_CORRUPT;
        w->to = w->from + (uint64_t)got;
    }
    *bytes_r = slice_make(w->data + (at - w->from), n);
    return at + n <= w->to ? 0 : ERR_CORRUPT;
}

static int blocks_verify(struct window *w, const struct record_header *h, struct slice index)
{
    struct body_hasher hasher = {0};
    uint8_t *plain = mem_alloc(RECORD_PIECE);
    int err = 0;
    for (uint64_t from = 0; from < h->size && !err; from += RECORD_PIECE) {
        uint64_t left = h->size - from;
        struct record_run run = record_run_of(h, index, from, left < RECORD_PIECE ? left : RECORD_PIECE);
        struct slice stored;
        err = window_get(w, run.at, run.stored, &stored);
        if (!err)
            err = record_run_unpack(h, index, &run, stored, plain);
        if (!err)
            body_hasher_feed(&hasher, slice_make(plain, run.octets));
    }
    mem_free(plain);
    struct body_hash hash = body_hasher_end(&hasher);
    return err ? err : body_hash_eq(&hash, &h->hash) ? 0 : ERR_CORRUPT;
}

static int record_verify(struct window *w, const struct body_hash *hash)
{
    struct record_header h;
    struct slice raw;
    int err = window_get(w, 0, RECORD_HEADER_SIZE, &raw);
    if (err)
        return err;
    if (record_header_parse(raw.p, &h) || !body_hash_eq(&h.hash, hash) || record_length(&h) != w->place->length)
        return ERR_CORRUPT;
    if ((err = window_get(w, record_index_at(&h), record_index_size(&h), &raw)) != 0)
        return err;
    struct bytes *index = bytes_copy(raw);
    err = record_index_check(&h, bytes_slice(index));
    if (!err)
        err = blocks_verify(w, &h, bytes_slice(index));
    bytes_unref(&index);
    return err;
}

static int place_verify(int dir_fd, const struct body_hash *hash, const struct blob_place *place)
{
    struct window w = {.fd = segment_open_uncached(dir_fd, place->segment), .place = place};
    if (w.fd < 0)
        return errno == ENOENT ? ERR_CORRUPT : err_from_errno(errno);
    uint8_t *memory = mem_alloc(WINDOW + DIRECT_ALIGN);
    w.data = memory + DIRECT_ALIGN - (uintptr_t)memory % DIRECT_ALIGN;
    int err = record_verify(&w, hash);
    mem_free(memory);
    close(w.fd);
    return err;
}

int blob_row_verify(struct blob_index *x, int dir_fd, const struct body_hash *hash, struct blob_row *row_r)
{
    struct blob_place failed = {0};
    for (;;) {
        int err = index_get(x, hash, row_r);
        if (err || !row_r->place.segment)
            return err ? err : ERR_NOTFOUND;
        if (blob_place_eq(&row_r->place, &failed))
            return ERR_CORRUPT;
        if ((err = place_verify(dir_fd, hash, &row_r->place)) != ERR_CORRUPT)
            return err;
        failed = row_r->place; /* the garbage collector may have moved it meanwhile */
    }
}

/* The file may have been deleted under the writer: no more records go into it. */
static void segment_seal(struct blob_log *b, uint32_t number)
{
    struct segment *s;
    if (segment_hold(&b->segments, number, &s) != 0)
        return;
    atomic_store(&s->sealed, true);
    segment_release(&b->segments, &s);
}

/* An open descriptor or the page cache may hold the last good copy, and a read error may have been transient. */
static int rewrite(struct blob_log *b, const struct body_hash *hash, const struct blob_place *place)
{
    struct blob_move m = {.hash = *hash, .from = *place};
    if (place->length > REWRITE_MAX || blob_place_read(b, hash, place, &m.append.record) != 0)
        return ERR_CORRUPT;
    int err = blob_record_verify(bytes_slice(m.append.record)) ? ERR_CORRUPT : 0;
    if (!err) {
        blob_moves_run(b, &m, 1);
        err = m.append.status;
    }
    bytes_unref(&m.append.record);
    if (!err) {
        log_event(LOG_WARN, "unreadable body rewritten from memory", LOG_U("segment", place->segment),
                  LOG_U("offset", place->offset));
        atomic_fetch_add(&b->corrupt, 1);
    }
    return err;
}

int blob_verify(struct blob_log *b, const struct body_hash *hash)
{
    struct blob_row row;
    bool queued = blob_waits(b, hash); /* before the index: a record leaves the queue after it is indexed */
    int err = blob_row_verify(&b->index, b->segments.dir_fd, hash, &row);
    if (err != ERR_CORRUPT)
        return err == ERR_NOTFOUND && queued ? 0 : err;
    segment_seal(b, row.place.segment);
    if ((err = rewrite(b, hash, &row.place)) == ERR_CORRUPT)
        blob_damaged(b, hash, &row.place);
    return err;
}
