/* Comparison of the index with the segment files when a blob log is opened, before anything is replayed or appended.
 * Bodies in a missing or truncated file are marked as missing, and are indexed again if the file is put back.
 * A large index is compared later, in the pass that checks it (index_check.c). */
#include "base/order.h"
#include "store/bodies/internal.h"

#include "base/log.h"

#include <stdlib.h>

enum { ROWS_CHUNK = 1024 };

struct file {
    uint32_t number; /* first member: the search key */
    uint64_t size;
    uint64_t indexed; /* end of the last record that the index points to */
};

struct segment_files {
    struct file *at; /* ascending */
    size_t n;
    uint64_t lost;         /* bodies */
    uint32_t lost_segment; /* of the last one */
    int err;               /* of a deferred comparison */
};

static struct segment_files files_list(struct segment_set *set)
{
    struct segment_files f = {.at = mem_alloc((set->n + 1) * sizeof *f.at), .n = set->n};
    for (size_t i = 0; i < f.n; i++)
        f.at[i] = (struct file){set->items[i]->number, atomic_load(&set->items[i]->end), SEGMENT_HEADER_SIZE};
    return f;
}

/* False if no file is long enough to hold the record. */
static bool place_account(struct segment_files *files, const struct blob_place *place)
{
    struct file *f = bsearch(&place->segment, files->at, files->n, sizeof *f, order_u32);
    if (!f || place->offset + place->length > f->size)
        return false;
    uint64_t end = place->offset + record_padded(place->length);
    f->indexed = end > f->indexed ? end : f->indexed;
    return true;
}

struct loss {
    struct segment_files *files;
    const struct blob_place *place;
};

static bool row_lose(void *arg, struct blob_row *row)
{
    struct loss *l = arg;
    if (!blob_place_eq(&row->place, l->place))
        return false; /* moved or dropped since the snapshot */
    l->files->lost++;
    l->files->lost_segment = l->place->segment;
    *row = (struct blob_row){.missing = true};
    return true;
}

static int rows_compare(struct blob_log *b, struct segment_files *files)
{
    struct body_hash *hash = mem_alloc(ROWS_CHUNK * sizeof *hash), after;
    struct blob_place *place = mem_alloc(ROWS_CHUNK * sizeof *place);
    int err = 0;
    for (size_t n = index_places(&b->index, NULL, hash, place, ROWS_CHUNK); n && !err;
         n = index_places(&b->index, &after, hash, place, ROWS_CHUNK)) {
        for (size_t i = 0; i < n && !err; i++) {
            if (place_account(files, &place[i]))
                continue;
            err = index_update(&b->index, &hash[i], row_lose, &(struct loss){files, &place[i]});
        }
        after = hash[n - 1];
        if (!err && index_backlog(&b->index) >= INDEX_STEP_ROWS)
            err = index_flush(&b->index);
    }
    mem_free(hash);
    mem_free(place);
    return !err && blob_failed(b) ? ERR_IO : err;
}

static bool row_find(void *arg, struct blob_row *row)
{
    if (!row->missing)
        return false;
    *row = (struct blob_row){.place = *(const struct blob_place *)arg};
    return true;
}

/* Looks for missing bodies after the last indexed record of a file. */
static int tail_search(struct blob_log *b, const struct file *f, uint64_t end)
{
    struct segment *s;
    struct scan_item item;
    enum scan_kind kind;
    if (segment_hold(&b->segments, f->number, &s) != 0)
        return 0;
    struct scan scan = {s->fd, f->indexed, end, true};
    int err = 0;
    while (!err && (kind = scan_next(&scan, &item)) != SCAN_END) {
        if (kind != SCAN_WHOLE)
            continue;
        struct blob_place place = {f->number, (uint32_t)record_length(&item.header), item.offset, item.header.until_ms};
        err = index_update(&b->index, &item.header.hash, row_find, &place);
    }
    segment_release(&b->segments, &s);
    return err;
}

/* Only before the index position: later records may not be synced yet, and the replay reads them. */
static int tails_search(struct blob_log *b, const struct segment_files *files)
{
    struct blob_position p = index_position(&b->index);
    int err = 0;
    for (size_t i = 0; i < files->n && !err && blob_missing_count(b) > 0; i++) {
        const struct file *f = &files->at[i];
        uint64_t end = f->number == p.segment && p.offset < f->size ? p.offset : f->size;
        if (f->indexed < end && (f->number < SEGMENT_LONE ? f->number <= p.segment : f->number < p.lone))
            err = tail_search(b, f, end);
    }
    return err;
}

static int conclude(struct blob_log *b, const struct segment_files *files, int err, struct err_detail *e)
{
    if (files->lost)
        log_event(LOG_ERROR, "segment files are missing or truncated", LOG_U("bodies", files->lost),
                  LOG_U("segment", files->lost_segment));
    atomic_fetch_add(&b->corrupt, files->lost);
    if (!err)
        err = tails_search(b, files);
    if (!err && index_backlog(&b->index))
        err = index_flush(&b->index); /* durable before new records take the same places */
    return err ? err_set(e, err, "cannot update the body index: %s", err_text(err)) : 0;
}

static bool file_reaches(struct blob_log *b, uint32_t number, uint64_t offset)
{
    uint64_t end;
    return segments_next_end(&b->segments, number, &end) == number && offset <= end;
}

/* The comparison cannot wait if the end of the log is gone: new records would take places that the index still points to. */
int blob_reconcile(struct blob_log *b, bool may_defer, struct err_detail *e)
{
    struct segment_files files = files_list(&b->segments);
    struct blob_position p = index_position(&b->index);
    if (may_defer && p.segment && file_reaches(b, p.segment, p.offset)) {
        atomic_store(&b->unreconciled, memcpy(mem_alloc(sizeof files), &files, sizeof files));
        return 0;
    }
    int err = conclude(b, &files, rows_compare(b, &files), e);
    mem_free(files.at);
    return err;
}

void blob_reconcile_row(struct blob_log *b, struct slice key, const struct blob_place *place)
{
    struct segment_files *files = atomic_load(&b->unreconciled);
    struct body_hash hash;
    if (files->err || place_account(files, place) || file_reaches(b, place->segment, place->offset + place->length))
        return;
    memcpy(hash.b, key.p, sizeof hash.b);
    files->err = index_update(&b->index, &hash, row_lose, &(struct loss){files, place});
}

int blob_reconcile_finish(struct blob_log *b, struct err_detail *e)
{
    struct segment_files *files = atomic_load(&b->unreconciled);
    int err = conclude(b, files, files->err, e);
    blob_reconcile_free(b);
    return err;
}

void blob_reconcile_free(struct blob_log *b)
{
    struct segment_files *files = atomic_exchange(&b->unreconciled, NULL);
    if (files)
        mem_free(files->at);
    mem_free(files);
}
