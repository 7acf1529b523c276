/* Reads the deltas of a restore point (chain.h). */
#include "store/backup/chain.h"

#include <stdlib.h>

static uint64_t delta_start(const struct manifest *m, size_t delta)
{
    const struct manifest_delta before = manifest_deltas_sum(m, delta);
    return (m->chunks + before.entries) * ENTRY_SIZE + before.bytes;
}

void chain_open(struct chain *c, const struct folder *point, struct salvage *source)
{
    const struct manifest *m = source->manifest;
    *c = (struct chain){.manifest = m};
    c->stream = (struct chunks){.source = source,
                                .index = {.dir = point, .name = "chunks"},
                                .count = m->chain,
                                .size = delta_start(m, m->delta_n)};
}

void chain_close(struct chain *c)
{
    chunks_close(&c->stream);
    mem_free(c->entries);
    *c = (struct chain){0};
}

/* ---- entries ---- */

static int by_id(const void *a, const void *b)
{
    const uint64_t x = ((const struct chain_entry *)a)->entry.email_id;
    const uint64_t y = ((const struct chain_entry *)b)->entry.email_id;
    return (x > y) - (x < y);
}

static int by_id_newest_first(const void *a, const void *b)
{
    const struct chain_entry *x = a;
    const struct chain_entry *y = b;
    return by_id(a, b) ? by_id(a, b) : (x->delta < y->delta) - (x->delta > y->delta);
}

static void entries_read(struct chain *c, size_t delta)
{
    const struct manifest_delta *size = &c->manifest->deltas[delta];
    const uint64_t start = delta_start(c->manifest, delta) + size->bytes;
    struct chain_entry found = {.delta = delta};
    uint8_t raw[ENTRY_SIZE];
    uint64_t n = 0;
    for (; n < size->entries; n++) {
        if (chunks_read(&c->stream, start + n * ENTRY_SIZE, raw, sizeof raw, NULL) != 0 ||
            !entry_read(raw, &found.entry))
            break;
        c->entries[c->entry_n++] = found;
    }
    c->unreadable += size->entries - n;
}

void chain_load(struct chain *c)
{
    size_t unique = 0;
    if (c->entries || !c->manifest)
        return;
    c->entries = mem_alloc((manifest_deltas_sum(c->manifest, c->manifest->delta_n).entries + 1) * sizeof *c->entries);
    for (size_t i = 0; i < c->manifest->delta_n; i++)
        entries_read(c, i);
    qsort(c->entries, c->entry_n, sizeof *c->entries, by_id_newest_first);
    for (size_t i = 0; i < c->entry_n; i++)
        if (unique == 0 || by_id(&c->entries[i], &c->entries[unique - 1]) != 0)
            c->entries[unique++] = c->entries[i];
    c->entry_n = unique;
}

const struct entry *chain_find(struct chain *c, uint64_t email_id)
{
    const struct chain_entry key = {.entry.email_id = email_id};
    chain_load(c);
    const struct chain_entry *found = c->entries ? bsearch(&key, c->entries, c->entry_n, sizeof key, by_id) : NULL;
    return found ? &found->entry : NULL;
}

/* ---- rows ---- */

struct cursor {
    uint64_t at, end; /* in the stream: what follows `chunk` */
    struct bytes *chunk;
    struct reader rest;
    struct delta_row row; /* its key is empty at first */
};

struct chain_merge {
    struct chunks *stream;
    const struct backup_watch *watch;
    struct buf key;                          /* of the row that was returned last */
    struct cursor heap[MANIFEST_DELTAS_MAX]; /* by key, then the newest first */
    size_t n;
};

struct chain_merge *chain_merge_new(struct chain *c, const struct backup_watch *watch)
{
    struct chain_merge *m = mem_zalloc(sizeof *m);
    m->stream = &c->stream;
    m->watch = watch;
    for (size_t i = c->manifest->delta_n; i-- > 0;) {
        const uint64_t start = delta_start(c->manifest, i);
        m->heap[m->n++] = (struct cursor){.at = start, .end = start + c->manifest->deltas[i].bytes};
    }
    return m;
}

void chain_merge_free(struct chain_merge **m)
{
    for (size_t i = 0; i < (*m)->n; i++)
        bytes_unref(&(*m)->heap[i].chunk);
    buf_close(&(*m)->key);
    mem_free(PTR_TAKE(*m));
}

static bool is_before(const struct cursor *a, const struct cursor *b)
{
    const int order = slice_cmp(a->row.key, b->row.key);
    return order ? order < 0 : a->end > b->end;
}

static void sift_down(struct chain_merge *m)
{
    const struct cursor top = m->heap[0];
    size_t at = 0;
    for (size_t child = 1; child < m->n; child = 2 * at + 1) {
        child += child + 1 < m->n && is_before(&m->heap[child + 1], &m->heap[child]);
        if (!is_before(&m->heap[child], &top))
            break;
        m->heap[at] = m->heap[child];
        at = child;
    }
    m->heap[at] = top;
}

static int top_advance(struct chain_merge *m, struct err_detail *e)
{
    static const struct backup_progress progress = {.what = "reading accounts and mailboxes"};
    struct cursor *c = &m->heap[0];
    if (c->rest.in.n == 0) {
        bytes_unref(&c->chunk);
        if (c->at >= c->end) {
            *c = m->heap[--m->n];
            return 0;
        }
        const int rc = m->watch->step(m->watch->arg, &progress) ? chunks_view(m->stream, c->at, &c->rest.in, e)
                                                                : err_set(e, ERR_CANCELED, "stopped");
        if (rc)
            return rc;
        c->chunk = bytes_ref(m->stream->data);
        c->at += c->rest.in.n;
    }
    return delta_row_read(&c->rest, &c->row) ? 0 : err_set(e, ERR_CORRUPT, "the restore point's metadata is corrupt");
}

int chain_merge_next(void *merge, struct delta_row *row_r, struct err_detail *e)
{
    struct chain_merge *m = merge;
    while (m->n && slice_eq(m->heap[0].row.key, buf_slice(&m->key))) {
        const int rc = top_advance(m, e);
        if (rc)
            return rc;
        sift_down(m);
    }
    if (m->n == 0)
        return ERR_NOTFOUND;
    *row_r = m->heap[0].row;
    buf_truncate(&m->key, 0);
    buf_append_slice(&m->key, row_r->key);
    return 0;
}
