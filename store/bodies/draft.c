/* A large body while it comes in. Its record grows in a file of its own. When it is whole
 *
 *   17.part: (headers) block block …  ──very large──► index, headers, sync ──► 2147483650.seg, in the index of bodies
 *                                     └─────────────► the writer copies it to the end of the log, and syncs it with others
 *
 * The file is open only while it is used: there may be as many as connections. */
#include "store/bodies/internal.h"

#include "base/log.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

enum {
    RECORD_AT = SEGMENT_HEADER_SIZE,
    BLOCKS_AT = RECORD_AT + RECORD_HEADER_SIZE,
    COPY_STEP = 256 << 10,
    WRITEBACK_STEP = 1 << 20, /* the disk begins with them while more comes in, so that the sync at the end is short */
};

struct blob_draft {
    struct blob_log *log;
    struct task gone;
    _Atomic unsigned refs;
    char name[32];
    struct body_hasher hasher; /* of what another node sends */
    pthread_mutex_t lock;      /* the rest, which its writer alone changes; held over no reading or writing */
    uint64_t drafted;          /* its part of blob_log.drafted */
    uint32_t segment;          /* that it has become; 0: none */
    struct buf index;
    struct record_header header; /* payload: without the index, until it has a name */
    bool made, named;
};

struct blob_draft *blob_draft_new(struct blob_log *b)
{
    struct blob_draft *d = mem_zalloc(sizeof *d);
    d->log = b;
    snprintf(d->name, sizeof d->name, "%llu.part", (unsigned long long)atomic_fetch_add(&b->drafts, 1));
    atomic_init(&d->refs, 1);
    pthread_mutex_init(&d->lock, NULL);
    return d;
}

struct blob_draft *blob_draft_ref(struct blob_draft *d)
{
    atomic_fetch_add(&d->refs, 1);
    return d;
}

static void destroy(struct task *t)
{
    struct blob_draft *d = container_of(t, struct blob_draft, gone);
    if (d->made && !d->segment && unlinkat(d->log->segments.dir_fd, d->name, 0) != 0)
        log_event(LOG_WARN, "unfinished body not removed", LOG_S("file", d->name), LOG_S("why", strerror(errno)));
    atomic_fetch_sub(&d->log->drafted, d->drafted);
    body_hasher_drop(&d->hasher);
    buf_close(&d->index);
    pthread_mutex_destroy(&d->lock);
    mem_free(d);
}

void blob_draft_unref(struct blob_draft **dp)
{
    struct blob_draft *d = PTR_TAKE(*dp);
    if (!d || atomic_fetch_sub(&d->refs, 1) > 1)
        return;
    d->gone.run = destroy;
    worker_thread_post(&d->log->drafter, &d->gone);
}

void blob_draft_post(struct blob_log *b, struct task *t)
{
    worker_thread_post(&b->drafter, t);
}

/* ---- growing ---- */

static int failed(struct blob_draft *d, int err)
{
    if (err == ERR_IO && !atomic_exchange(&d->log->failed, true))
        log_event(LOG_ERROR, "a large body cannot be written", LOG_S("file", d->name));
    return err;
}

/* Its file, while it is no segment. */
static int file_open(struct blob_draft *d, int flags, int *fd_r)
{
    *fd_r = openat(d->log->segments.dir_fd, d->name, O_RDWR | O_CLOEXEC | flags, 0600);
    if (*fd_r >= 0)
        return 0;
    return errno == EMFILE || errno == ENFILE ? ERR_NOSPACE : err_from_errno(errno);
}

static int blocks_write(struct blob_draft *d, struct slice blocks)
{
    int fd;
    uint64_t before = d->header.payload, after = before + blocks.n;
    int err = file_open(d, d->made ? 0 : O_CREAT | O_EXCL, &fd);
    if (err)
        return err;
    d->made = true;
    err = file_put(fd, blocks, BLOCKS_AT + before);
    bool stays = after >= d->log->o.lone_bytes;
    if (!err && stays && before / WRITEBACK_STEP != after / WRITEBACK_STEP && !d->log->o.no_sync)
        sync_file_range(fd, 0, BLOCKS_AT + (off_t)after, SYNC_FILE_RANGE_WRITE);
    close(fd);
    return err;
}

/* Drafts leave as much room as they take: strangers who begin many large messages, and end none, keep no other mail out. */
static int space_check(struct blob_draft *d, uint64_t n)
{
    return blob_space_check(d->log, n + atomic_load(&d->log->drafted), false);
}

static int add(struct blob_draft *d, struct slice index, struct slice blocks, uint64_t octets)
{
    if (octets > BLOB_BODY_MAX - d->header.size)
        return ERR_TOOBIG;
    int err = space_check(d, blocks.n);
    if (!err)
        err = blocks_write(d, blocks);
    if (err)
        return failed(d, err);
    d->drafted += blocks.n;
    atomic_fetch_add(&d->log->drafted, blocks.n);
    pthread_mutex_lock(&d->lock);
    buf_append_slice(&d->index, index);
    d->header.payload += (uint32_t)blocks.n;
    d->header.size += octets;
    pthread_mutex_unlock(&d->lock);
    return 0;
}

int blob_draft_write(struct blob_draft *d, struct blob_encoder *e)
{
    int err = 0;
    ENSURE(!e->record || (!d->named && d->header.size % RECORD_BLOCK == 0));
    if (e->record)
        err = add(d, buf_slice(&e->index),
                  slice_make(e->record->p + RECORD_HEADER_SIZE, e->record->n - RECORD_HEADER_SIZE), e->size);
    blob_encode_drop(e);
    return err;
}

void blob_draft_end(struct blob_draft *d, const struct body_hash *hash)
{
    pthread_mutex_lock(&d->lock);
    d->header.hash = *hash;
    d->header.checksum = checksum64(buf_slice(&d->index));
    d->header.payload += (uint32_t)buf_len(&d->index);
    d->named = true;
    pthread_mutex_unlock(&d->lock);
}

void blob_draft_until(struct blob_draft *d, int64_t until_ms)
{
    pthread_mutex_lock(&d->lock);
    d->header.until_ms = until_ms;
    pthread_mutex_unlock(&d->lock);
}

/* ---- to another node, and from one ---- */

/* Blocks, from where they lie now. */
static int blocks_read(struct blob_draft *d, void *out, const struct record_run *run)
{
    struct segment *s;
    int fd = -1, err = 0;
    pthread_mutex_lock(&d->lock); /* as it may be getting its other name */
    uint32_t segment = d->segment;
    if (!segment)
        err = file_open(d, 0, &fd);
    pthread_mutex_unlock(&d->lock);
    if (!err && segment)
        err = segment_hold(&d->log->segments, segment, &s);
    if (err)
        return err;
    err = file_read(segment ? s->fd : fd, out, run->stored, RECORD_AT + run->at);
    if (segment)
        segment_release(&d->log->segments, &s);
    else
        close(fd);
    return err;
}

int blob_draft_read(struct blob_draft *d, uint64_t from, struct bytes **piece_r, uint64_t *next_r)
{
    struct record_run run = {0};
    uint8_t *blocks = NULL;
    pthread_mutex_lock(&d->lock);
    ENSURE(from % RECORD_BLOCK == 0 || from == d->header.size);
    if (from < d->header.size)
        *piece_r = record_piece(&d->header, buf_slice(&d->index), from, &run, &blocks);
    else
        *piece_r = record_piece_last(&d->header);
    pthread_mutex_unlock(&d->lock);
    *next_r = from + run.octets;
    int err = blocks ? blocks_read(d, blocks, &run) : 0;
    if (err)
        bytes_unref(piece_r);
    return err;
}

bool blob_draft_more(struct blob_draft *d, uint64_t from)
{
    pthread_mutex_lock(&d->lock);
    bool more = from < d->header.size || (d->named && d->header.until_ms);
    pthread_mutex_unlock(&d->lock);
    return more;
}

int blob_piece_unpack(struct slice piece, struct bytes **octets_r)
{
    struct record_header h;
    struct slice index, rest;
    int err = record_piece_parse(piece, &h, &index, &rest);
    if (err)
        return err;
    struct bytes *octets = bytes_new((size_t)h.size);
    if (h.size > 0)
        err = record_run_unpack(&h, index, &(struct record_run){.last = record_block_count(&h) - 1}, rest, octets->p);
    if (err)
        bytes_unref(&octets);
    else
        *octets_r = octets;
    return err;
}

static int blocks_take(struct blob_draft *d, struct slice piece, const struct record_header *h, struct slice index,
                       struct slice blocks)
{
    struct bytes *octets;
    int err = blob_piece_unpack(piece, &octets);
    if (err)
        return err;
    body_hasher_feed(&d->hasher, bytes_slice(octets));
    err = add(d, index, blocks, h->size);
    bytes_unref(&octets);
    return err;
}

/* All came: is it what its name says? */
static int header_take(struct blob_draft *d, struct slice raw)
{
    struct record_header h;
    struct body_hash hash = body_hasher_end(&d->hasher);
    int err = raw.n == RECORD_HEADER_SIZE ? record_header_parse(raw.p, &h) : ERR_PROTOCOL;
    if (err)
        return err;
    blob_draft_end(d, &hash);
    blob_draft_until(d, h.until_ms);
    bool same = body_hash_eq(&h.hash, &hash) && h.size == d->header.size && h.checksum == d->header.checksum;
    return same ? 0 : ERR_CORRUPT;
}

int blob_draft_take(struct blob_draft *d, struct slice piece, bool *whole_r)
{
    struct record_header h;
    struct slice index, rest;
    int err = record_piece_parse(piece, &h, &index, &rest);
    *whole_r = !err && h.size == 0;
    if (err)
        return err;
    if (d->named || (h.size > 0 && d->header.size % RECORD_BLOCK))
        return ERR_PROTOCOL;
    return h.size > 0 ? blocks_take(d, piece, &h, index, rest) : header_take(d, rest);
}

uint64_t blob_draft_size(struct blob_draft *d)
{
    pthread_mutex_lock(&d->lock);
    uint64_t size = d->header.size;
    pthread_mutex_unlock(&d->lock);
    return size;
}

struct body_hash blob_draft_name(struct blob_draft *d)
{
    pthread_mutex_lock(&d->lock);
    struct body_hash name = d->header.hash;
    pthread_mutex_unlock(&d->lock);
    return name;
}

/* ---- into the log ---- */

struct record_header blob_draft_header(struct blob_draft *d)
{
    pthread_mutex_lock(&d->lock);
    struct record_header h = d->header;
    ENSURE(d->named);
    pthread_mutex_unlock(&d->lock);
    return h;
}

int blob_draft_copy(struct blob_draft *d, struct spout *to)
{
    struct slice index = buf_slice(&d->index);
    uint64_t left = d->header.payload - index.n;
    uint8_t *chunk = mem_alloc(COPY_STEP);
    struct record_run run = {.at = RECORD_HEADER_SIZE};
    int err = 0;
    for (; left > 0 && !err; left -= run.stored) {
        run.stored = left < COPY_STEP ? (uint32_t)left : COPY_STEP;
        err = blocks_read(d, chunk, &run);
        if (!err)
            spout_add(to, slice_make(chunk, run.stored));
        run.at += run.stored;
    }
    mem_free(chunk);
    if (!err)
        spout_add(to, index);
    return err == ERR_CORRUPT || err == ERR_NOTFOUND ? ERR_IO : err; /* it was there a moment ago */
}

static int finish(struct blob_draft *d, uint32_t number)
{
    uint8_t head[BLOCKS_AT];
    struct slice index = buf_slice(&d->index);
    segment_header_make(number, head);
    record_header_write(&d->header, head + RECORD_AT);
    int fd, err = blob_space_check(d->log, index.n, false);
    if (!err)
        err = file_open(d, d->made ? 0 : O_CREAT | O_EXCL, &fd);
    if (err)
        return err;
    d->made = true;
    err = file_put(fd, index, RECORD_AT + record_index_at(&d->header));
    if (!err)
        err = file_put(fd, slice_make(head, sizeof head), 0);
    if (!err && !d->log->o.no_sync) {
        atomic_fetch_add(&d->log->syncs, 1);
        err = fdatasync(fd) == 0 ? 0 : ERR_IO;
    }
    posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* the cache is for the many small bodies */
    close(fd);
    return err;
}

static bool row_publish(void *arg, struct blob_row *row)
{
    struct blob_place place = *(const struct blob_place *)arg;
    if (row->place.until_ms > place.until_ms) /* raised meanwhile */
        place.until_ms = row->place.until_ms;
    *row = (struct blob_row){.place = place};
    return true;
}

static int publish(struct blob_draft *d, uint32_t number)
{
    struct blob_log *b = d->log;
    uint64_t length = record_length(&d->header);
    struct blob_place place = {number, (uint32_t)length, RECORD_AT, d->header.until_ms};
    pthread_mutex_lock(&d->lock);
    int err = segment_adopt(&b->segments, d->name, number, RECORD_AT + length);
    d->segment = err ? 0 : number;
    pthread_mutex_unlock(&d->lock);
    if (!err)
        err = segments_sync(&b->segments);
    if (!err)
        err = index_update(&b->index, &d->header.hash, row_publish, &place);
    if (err)
        return err;
    index_lone_set(&b->index, number + 1);
    atomic_fetch_add(&b->appends, 1);
    return 0;
}

int blob_draft_keep(struct blob_draft *d)
{
    struct blob_log *b = d->log;
    struct blob_row row;
    ENSURE(d->named);
    int err = atomic_load(&b->failed) ? ERR_IO : index_get(&b->index, &d->header.hash, &row);
    if (err || (row.place.segment && row.place.until_ms >= d->header.until_ms))
        return err;
    if (d->segment) /* it was kept before, and is to be for longer, or its space was freed */
        return ERR_NOTFOUND;
    uint32_t last = segments_last(&b->segments, UINT32_MAX);
    uint32_t lone = index_position(&b->index).lone, number = last < SEGMENT_LONE ? SEGMENT_LONE : last + 1;
    number = number < lone ? lone : number;
    err = finish(d, number);
    if (!err)
        err = publish(d, number);
    return failed(d, err);
}
