#include "base/file.h"
#include "store/bodies/internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/wait.h"
#include "base/unzeroed.h"
#include "store/large.h"
#include "store/tables/paging.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

static const uint64_t segment_bytes_default = (uint64_t)256 << 20;
static const uint64_t reserve_default = (uint64_t)64 << 20;
static const uint64_t lone_default = (uint64_t)4 << 20;
enum { EXACT_ROWS = 200 * 1000, SAMPLE_ROWS = 8192 }; /* collect.c */

/* ---- life ---- */

static int folder_make(const char *dir, const char *name, bool no_sync, char *out, size_t out_n, struct err_detail *e)
{
    int n = snprintf(out, out_n, "%s/%s", dir, name);
    if (n < 0 || (size_t)n >= out_n)
        return err_set(e, ERR_INVALID, "path too long: %s/%s", dir, name);
    if (mkdir(out, 0700) != 0) {
        if (errno == EEXIST)
            return 0;
        return err_set(e, err_from_errno(errno), "cannot create %s: %s", out, strerror(errno));
    }
    int error = no_sync ? 0 : file_sync_directory(dir);
    return error ? err_set(e, ERR_IO, "sync %s: %s", dir, strerror(error)) : 0;
}

static void options_fill(struct blob_options *o)
{
    if (!o->segment_bytes)
        o->segment_bytes = segment_bytes_default;
    if (!o->reserve_bytes)
        o->reserve_bytes = reserve_default;
    if (!o->lone_bytes)
        o->lone_bytes = lone_default;
}

static void destroy(struct blob_log **b)
{
    blob_writer_stop(*b);
    worker_thread_stop(&(*b)->keeper);
    worker_thread_stop(&(*b)->drafter); /* last: it frees what the others had */
    segment_release(&(*b)->segments, &(*b)->active);
    index_close(&(*b)->index);
    segments_close(&(*b)->segments);
    pthread_mutex_destroy(&(*b)->lock);
    pthread_cond_destroy(&(*b)->work);
    pthread_cond_destroy(&(*b)->moved);
    blob_reconcile_free(*b);
    mem_free((*b)->use);
    mem_free((*b)->census);
    mem_free(PTR_TAKE(*b));
}

static int active_hold(struct blob_log *b, struct err_detail *e)
{
    uint32_t last = segments_last(&b->segments, SEGMENT_LONE);
    int err = last ? segment_hold(&b->segments, last, &b->active) : 0;
    return err ? err_set(e, err, "segment %u cannot be opened", last) : 0;
}

int blob_open(const char *dir, const struct blob_options *o, struct blob_log **b_r, struct err_detail *e)
{
    bool deferred;
    return blob_open_bounded(dir, o, UINT64_MAX, b_r, &deferred, e);
}

int blob_open_bounded(const char *dir, const struct blob_options *o, uint64_t check_max, struct blob_log **b_r,
                      bool *deferred_r, struct err_detail *e)
{
    *deferred_r = false;
    char bodies[4096], local[4096];
    int err = folder_make(dir, "bodies", o && o->no_sync, bodies, sizeof bodies, e);
    if (!err)
        err = folder_make(dir, "local", o && o->no_sync, local, sizeof local, e);
    if (err)
        return err;
    struct blob_log *b = mem_zalloc(sizeof *b);
    if (o)
        b->o = *o;
    options_fill(&b->o);
    b->exact_rows = EXACT_ROWS;
    b->sample_rows = SAMPLE_ROWS;
    *deferred_r = paging_file_bytes(local) > check_max;
    b->tail = &b->head;
    for (size_t i = 0; i < UNDER_WAY_LISTS; i++)
        list_init(&b->under_way[i]);
    pthread_mutex_init(&b->lock, NULL);
    wait_init(&b->work);
    pthread_cond_init(&b->moved, NULL);
    ENSURE(worker_thread_start(&b->drafter, "body-draft") == 0 && worker_thread_start(&b->keeper, "body-keep") == 0);
    err = segments_open(&b->segments, bodies, b->o.no_sync, e);
    int index_err = index_open(&b->index, local, b->o.no_sync, *deferred_r, err ? NULL : e);
    if (!err)
        err = index_err;
    if (!err)
        err = blob_reconcile(b, *deferred_r, e);
    if (!err)
        err = blob_recover(b, e);
    if (!err)
        err = active_hold(b, e);
    if (err) {
        destroy(&b);
        return err;
    }
    index_start(&b->index);
    blob_writer_start(b);
    *b_r = b;
    return 0;
}

void blob_close(struct blob_log **b)
{
    if (*b)
        destroy(b);
}

static void keep_run(struct task *t)
{
    struct blob_append *a = container_of(t, struct blob_append, keep);
    a->status = blob_draft_keep(a->draft);
    task_post(a->home, &a->task);
}

void blob_append(struct blob_log *b, struct blob_append *a)
{
    ENSURE(a->home && a->task.run && !a->record != !a->draft);
    struct record_header h = {0};
    if (a->draft)
        h = blob_draft_header(a->draft);
    if (a->record || record_length(&h) < b->o.lone_bytes) {
        blob_writer_queue(b, a);
        return;
    }
    a->keep.run = keep_run;
    worker_thread_post(&b->keeper, &a->keep);
}

bool blob_failed(struct blob_log *b)
{
    return atomic_load(&b->failed) || atomic_load(&b->index.failed);
}

/* ---- reading ---- */

struct damage {
    const struct blob_place *place;
    bool done;
};

static bool row_damaged(void *arg, struct blob_row *row)
{
    struct damage *d = arg;
    if (!row->place.segment || !blob_place_eq(&row->place, d->place))
        return false; /* appended anew or moved meanwhile */
    row->place = (struct blob_place){0};
    row->missing = true;
    d->done = true;
    return true;
}

void blob_damaged(struct blob_log *b, const struct body_hash *hash, const struct blob_place *place)
{
    struct damage d = {place, false};
    if (index_update(&b->index, hash, row_damaged, &d) || !d.done)
        return;
    char name[2 * BODY_HASH_SIZE + 1];
    hex_encode(slice_make(hash->b, BODY_HASH_SIZE), name);
    log_event(LOG_ERROR, "body damaged", LOG_S("hash", name), LOG_U("segment", place->segment),
              LOG_U("offset", place->offset));
    atomic_fetch_add(&b->corrupt, 1);
}

int blob_place_read(struct blob_log *b, const struct body_hash *hash, const struct blob_place *place,
                    struct bytes **record_r)
{
    struct segment *s;
    struct body_hash found;
    uint64_t size;
    int err = segment_hold(&b->segments, place->segment, &s);
    if (err)
        return err;
    /* The length comes from our own index, but a damaged page of that must not allocate gigabytes. */
    uint64_t end = atomic_load(&s->end);
    err = place->offset > end || place->length > end - place->offset ? ERR_CORRUPT : 0;
    struct bytes *record = NULL;
    if (!err) {
        record = bytes_new(place->length);
        err = file_read(s->fd, record->p, record->n, place->offset);
    }
    segment_release(&b->segments, &s);
    if (!err && (blob_record_check(bytes_slice(record), &found, &size) || !body_hash_eq(&found, hash)))
        err = ERR_CORRUPT;
    if (err)
        bytes_unref(&record);
    else
        *record_r = record;
    return err;
}

/* What is wanted of a body: its record, a piece for another node, or a range. */
struct wanted {
    bool record, piece;
    uint64_t from, count;
    struct bytes *bytes; /* results */
    uint64_t size;
};

/* Records up to this size are read in one go. */
enum { RANGE_WHOLE_MAX = 2 * RECORD_BLOCK };
/* And up to this one sooner than another thread wakes. */
enum { AT_HAND_MAX = 16 * 1024 };

/* As they lie there. */
static int piece_read(const struct segment *s, const struct blob_place *place, const struct record_header *h,
                      struct slice index, struct wanted *w)
{
    struct record_run run;
    uint8_t *blocks;
    w->bytes = record_piece(h, index, w->from, &run, &blocks);
    return file_read(s->fd, blocks, run.stored, place->offset + run.at);
}

static int octets_read(const struct segment *s, const struct blob_place *place, const struct record_header *h,
                       struct slice index, struct wanted *w)
{
    uint64_t left = h->size - w->from;
    struct record_run run = record_run_of(h, index, w->from, w->count < left ? w->count : left);
    struct bytes *in = bytes_new(run.stored);
    w->bytes = bytes_new(run.octets);
    int err = file_read(s->fd, in->p, in->n, place->offset + run.at);
    if (!err)
        err = record_run_unpack(h, index, &run, bytes_slice(in), w->bytes->p);
    bytes_unref(&in);
    return err;
}

/* Header, index, and the blocks that it takes. */
static int range_read(const struct segment *s, const struct body_hash *hash, const struct blob_place *place,
                      struct wanted *w)
{
    uint8_t raw[RECORD_HEADER_SIZE];
    struct record_header h;
    if (file_read(s->fd, raw, sizeof raw, place->offset) || record_header_parse(raw, &h) ||
        !body_hash_eq(&h.hash, hash) || record_length(&h) != place->length)
        return ERR_CORRUPT;
    w->size = h.size;
    h.until_ms = 0;
    if (w->from >= h.size) {
        w->bytes = w->piece ? record_piece_last(&h) : bytes_new(0);
        return 0;
    }
    struct bytes *index = bytes_new(record_index_size(&h));
    int err = file_read(s->fd, index->p, index->n, place->offset + record_index_at(&h));
    if (!err)
        err = record_index_check(&h, bytes_slice(index));
    if (!err)
        err = (w->piece ? piece_read : octets_read)(s, place, &h, bytes_slice(index), w);
    if (err)
        bytes_unref(&w->bytes);
    bytes_unref(&index);
    return err;
}

static int wanted_read(struct blob_log *b, const struct body_hash *hash, const struct blob_place *place,
                       struct wanted *w)
{
    struct bytes *record;
    struct segment *s;
    if (w->record || (!w->piece && place->length <= RANGE_WHOLE_MAX)) {
        int err = blob_place_read(b, hash, place, w->record ? &w->bytes : &record);
        if (err || w->record)
            return err;
        err = record_range(bytes_slice(record), w->from, w->count, &w->bytes, &w->size);
        bytes_unref(&record);
        return err;
    }
    int err = segment_hold(&b->segments, place->segment, &s);
    if (err)
        return err;
    err = range_read(s, hash, place, w);
    segment_release(&b->segments, &s);
    return err;
}

/* Where the index says that it is. ERR_NOTFOUND when the index knows no place. */
static int wanted_indexed(struct blob_log *b, const struct body_hash *hash, struct wanted *w)
{
    struct blob_row row, again;
    int err = index_get(&b->index, hash, &row);
    while (!err && row.place.segment) {
        err = wanted_read(b, hash, &row.place, w);
        if (err != ERR_NOTFOUND && err != ERR_CORRUPT)
            return err;
        /* The collector may have moved it between the look-up and the read. */
        err = index_get(&b->index, hash, &again);
        if (!err && again.place.segment && blob_place_eq(&row.place, &again.place)) {
            blob_damaged(b, hash, &row.place);
            return ERR_CORRUPT;
        }
        row = again;
    }
    return err ? err : ERR_NOTFOUND;
}

static int wanted_find(struct blob_log *b, const struct body_hash *hash, struct wanted *w)
{
    int err = wanted_indexed(b, hash, w);
    if (err != ERR_NOTFOUND)
        return err;
    struct bytes *record = w->piece ? NULL : blob_writer_record(b, hash);
    if (!record)
        return wanted_indexed(b, hash, w);
    if (w->record) {
        w->bytes = record;
        return 0;
    }
    err = record_range(bytes_slice(record), w->from, w->count, &w->bytes, &w->size);
    bytes_unref(&record);
    return err;
}

int blob_record_read(struct blob_log *b, const struct body_hash *hash, struct bytes **record_r)
{
    struct wanted w = {.record = true};
    struct record_header h;
    int err = wanted_find(b, hash, &w);
    if (err)
        return err;
    ENSURE(record_header_parse(w.bytes->p, &h) == 0);
    h.until_ms = 0;
    record_header_write(&h, w.bytes->p);
    *record_r = w.bytes;
    return 0;
}

int blob_piece_read(struct blob_log *b, const struct body_hash *hash, uint64_t from, struct bytes **piece_r)
{
    struct wanted w = {.piece = true, .from = from};
    int err = wanted_find(b, hash, &w);
    if (!err)
        *piece_r = w.bytes;
    return err;
}

uint64_t blob_length_until(struct blob_log *b, const struct body_hash *hash, int64_t *until_ms_r)
{
    struct blob_row row;
    if (index_get(&b->index, hash, &row) != 0 || !row.place.segment)
        return 0;
    *until_ms_r = row.place.until_ms;
    return row.place.length;
}

uint64_t blob_length(struct blob_log *b, const struct body_hash *hash)
{
    int64_t until_ms;
    return blob_length_until(b, hash, &until_ms);
}

int blob_range_read(struct blob_log *b, const struct body_hash *hash, uint64_t from, uint64_t count,
                    struct blob_range *r)
{
    struct wanted w = {.from = from, .count = count ? count : 1};
    int err = wanted_find(b, hash, &w);
    if (!err)
        *r = (struct blob_range){.octets = w.bytes, .at = from / RECORD_BLOCK * RECORD_BLOCK, .size = w.size};
    return err;
}

/* Whatever is wrong with it is found by who reads it the other way. */
bool blob_range_at_hand(struct blob_log *b, const struct body_hash *hash, uint64_t from, uint64_t count,
                        struct blob_range *r)
{
    uint8_t record[AT_HAND_MAX] UNZEROED;
    struct blob_row row;
    struct segment *s;
    struct record_header h;
    if (count == 0 || count > RECORD_BLOCK || index_get(&b->index, hash, &row) || !row.place.segment ||
        row.place.length < RECORD_HEADER_SIZE || row.place.length > sizeof record ||
        segment_hold(&b->segments, row.place.segment, &s))
        return false;
    bool read = file_read_cached(s->fd, record, row.place.length, row.place.offset);
    segment_release(&b->segments, &s);
    r->at = from / RECORD_BLOCK * RECORD_BLOCK;
    return read && record_header_parse(record, &h) == 0 && body_hash_eq(&h.hash, hash) &&
           record_range(slice_make(record, row.place.length), from, count, &r->octets, &r->size) == 0;
}

int blob_read(struct blob_log *b, const struct body_hash *hash, struct bytes **body_r)
{
    struct blob_range r;
    int err = blob_range_read(b, hash, 0, UINT64_MAX, &r);
    if (!err)
        *body_r = r.octets;
    return err;
}

bool blob_has(struct blob_log *b, const struct body_hash *hash)
{
    struct blob_row row;
    return index_get(&b->index, hash, &row) == 0 && row.place.segment;
}

struct keep {
    int64_t until_ms;
    bool found;
};

static bool row_keep(void *arg, struct blob_row *row)
{
    struct keep *k = arg;
    k->found = row->place.segment != 0;
    if (!k->found || row->place.until_ms >= k->until_ms)
        return false;
    row->place.until_ms = k->until_ms;
    return true;
}

int blob_keep(struct blob_log *b, const struct body_hash *hash, int64_t until_ms)
{
    struct keep k = {until_ms, false};
    int err = index_update(&b->index, hash, row_keep, &k);
    return err ? err : k.found ? 0 : ERR_NOTFOUND;
}

/* ---- missing ---- */

static bool row_drop(void *arg, struct blob_row *row)
{
    (void)arg;
    bool was = row->missing;
    row->missing = false;
    return was;
}

void blob_missing_add(struct blob_log *b, const struct body_hash *hash)
{
    if (index_update(&b->index, hash, index_row_miss, NULL))
        atomic_store(&b->index.recheck, true);
}

void blob_missing_drop(struct blob_log *b, const struct body_hash *hash)
{
    (void)index_update(&b->index, hash, row_drop, NULL); /* else it stays noted, and is dropped again */
}

uint64_t blob_missing_count(struct blob_log *b)
{
    return atomic_load(&b->index.missing_n);
}

size_t blob_missing_list(struct blob_log *b, const struct body_hash *after, struct body_hash *out, size_t max)
{
    return index_missing_list(&b->index, after, out, max);
}

bool blob_recheck_needed(struct blob_log *b)
{
    return atomic_load(&b->index.recheck);
}

void blob_recheck_done(struct blob_log *b)
{
    /* What it noted has to be durable before the wish for it goes. */
    if (index_flush(&b->index) == 0) {
        atomic_store(&b->index.recheck, false);
        index_flush(&b->index);
    }
}

int blob_index_flush(struct blob_log *b)
{
    return index_flush(&b->index);
}

struct io_timer *blob_sync_timer(struct blob_log *b)
{
    return &b->sync_timer;
}

void blob_stats(struct blob_log *b, struct blob_stats *st_r)
{
    struct statvfs fs;
    *st_r = (struct blob_stats){
        .bodies = atomic_load(&b->index.bodies_n),
        .appends = atomic_load(&b->appends),
        .syncs = atomic_load(&b->syncs),
        .corrupt = atomic_load(&b->corrupt),
    };
    segments_total(&b->segments, &st_r->segments, &st_r->bytes);
    if (fstatvfs(b->segments.dir_fd, &fs) == 0)
        st_r->free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
    pthread_mutex_lock(&b->lock);
    int64_t since = b->writing_since ? b->writing_since : b->queue_since;
    pthread_mutex_unlock(&b->lock);
    if (since)
        st_r->oldest_write_ms = clock_steady_ms() - since;
}
