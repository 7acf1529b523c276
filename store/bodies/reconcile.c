/* Comparison of the index with the segment files when a blob log is opened, before anything is replayed or appended.
 * Bodies in a missing or truncated file are marked as missing, and are indexed again if the file is put back. */
#include "store/bodies/internal.h"

#include "base/log.h"

#include <stdlib.h>

enum { ROWS_CHUNK = 1024 };

struct file {
    uint32_t number; /* first member: the search key */
    uint64_t size;
    uint64_t indexed; /* end of the last record that the index points to */
};

struct files {
    struct file *at; /* ascending */
    size_t n;
};

static struct files files_list(struct segment_set *set)
{
    struct files f = {mem_alloc((set->n + 1) * sizeof *f.at), set->n};
    for (size_t i = 0; i < f.n; i++)
        f.at[i] = (struct file){set->items[i]->number, atomic_load(&set->items[i]->end), SEGMENT_HEADER_SIZE};
    return f;
}

static int by_number(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return x < y ? -1 : x > y;
}

/* False if no file is long enough to hold the record. */
static bool place_account(struct files *files, const struct blob_place *place)
{
    struct file *f = bsearch(&place->segment, files->at, files->n, sizeof *f, by_number);
    if (!f || place->offset + place->length > f->size)
        return false;
    uint64_t end = place->offset + record_padded(place->length);
    f->indexed = end > f->indexed ? end : f->indexed;
    return true;
}

static bool row_lose(void *arg, struct blob_row *row)
{
    (void)arg;
    *row = (struct blob_row){.missing = true};
    return true;
}

static int rows_compare(struct blob_log *b, struct files *files)
{
    struct body_hash *hash = mem_alloc(ROWS_CHUNK * sizeof *hash), after;
    struct blob_place *place = mem_alloc(ROWS_CHUNK * sizeof *place);
    uint64_t lost = 0;
    uint32_t segment = 0;
    int err = 0;
    for (size_t n = index_places(&b->index, NULL, hash, place, ROWS_CHUNK); n && !err;
         n = index_places(&b->index, &after, hash, place, ROWS_CHUNK)) {
        for (size_t i = 0; i < n && !err; i++) {
            if (place_account(files, &place[i]))
                continue;
            lost++;
            segment = place[i].segment;
            err = index_update(&b->index, &hash[i], row_lose, NULL);
        }
        after = hash[n - 1];
        if (!err && index_backlog(&b->index) >= INDEX_STEP_ROWS)
            err = index_flush(&b->index);
    }
    mem_free(hash);
    mem_free(place);
    if (lost)
        log_event(LOG_ERROR, "segment files are missing or truncated", LOG_U("bodies", lost),
                  LOG_U("segment", segment));
    atomic_fetch_add(&b->corrupt, lost);
    return err;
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
static int tails_search(struct blob_log *b, const struct files *files)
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

int blob_reconcile(struct blob_log *b, struct err_detail *e)
{
    struct files files = files_list(&b->segments);
    int err = rows_compare(b, &files);
    if (!err)
        err = tails_search(b, &files);
    if (!err && index_backlog(&b->index))
        err = index_flush(&b->index); /* durable before new records take the same places */
    mem_free(files.at);
    return err ? err_set(e, err, "cannot update the body index: %s", err_text(err)) : 0;
}
