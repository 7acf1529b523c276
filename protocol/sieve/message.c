/* The shared message: its header index, and its MIME parts from the summary. Any thread. */
#include "protocol/sieve/message_internal.h"

#include "base/err.h"

#include <stdlib.h>

/* ---- headers ---- */

static int field_cmp(const void *a, const void *b)
{
    const struct sieve_field *x = *(const struct sieve_field *const *)a, *y = *(const struct sieve_field *const *)b;
    int order = header_name_cmp(&x->source.name, &y->source.name);
    return order ? order : (x > y) - (x < y);
}

/* cut: the header goes on after `text`, so its last field may be incomplete. The caller holds the lock, if it is shared yet. */
static void header_index(struct sieve_header *h, struct sieve_cache *cache, struct slice text, bool cut)
{
    AUTO_BUF fields = {};
    struct sieve_field f = {.cache = cache};
    size_t at = 0;

    *h = (struct sieve_header){.text = slice_first(text, 0), .cut = cut};
    while (header_next(text, &at, &f.source) && !(cut && at == text.n)) {
        buf_append(&fields, &f, sizeof(f));
        h->text.n = at;
        h->n++;
    }
    h->fields = arena_alloc(&cache->arena, buf_len(&fields));
    h->by_name = arena_alloc(&cache->arena, h->n * sizeof(const struct sieve_field *));
    if (fields.base)
        memcpy(h->fields, fields.base, buf_len(&fields));
    for (size_t i = 0; i < h->n; i++)
        h->by_name[i] = &h->fields[i];
    qsort(h->by_name, h->n, sizeof(const struct sieve_field *), field_cmp);
}

/* The position of the first field whose name compares to `name` as `least` or above. */
static size_t bound(const struct sieve_header *h, struct slice name, int least)
{
    size_t low = 0, high = h->n;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (header_name_cmp(&h->by_name[middle]->source.name, &name) < least)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct sieve_fields sieve_header_fields(const struct sieve_header *h, struct slice name)
{
    size_t first = bound(h, name, 0);
    return (struct sieve_fields){h->by_name + first, bound(h, name, 1) - first};
}

/* ---- parts ---- */

static void range_clamp(uint64_t *at, uint64_t *n, uint64_t size)
{
    *at = *at < size ? *at : size;
    *n = *n < size - *at ? *n : size - *at;
}

/* Appends the next part of the summary and those below it. */
static void parts_read(struct sieve_message *m, struct reader *r, uint64_t parent_at, unsigned depth, struct buf *parts)
{
    struct sieve_part part = {0};
    uint32_t number = m->part_n;

    mime_record_read(r, parent_at, &part.record);
    r->failed |= depth > MIME_DEPTH_MAX || number > MIME_PARTS_MAX;
    if (r->failed)
        return;
    range_clamp(&part.record.header_at, &part.record.header_n, m->size);
    range_clamp(&part.record.body_at, &part.record.body_n, m->size);
    buf_append(parts, &part, sizeof(part));
    m->part_n++;
    for (uint64_t i = 0; i < part.record.child_n && !r->failed; i++)
        parts_read(m, r, part.record.body_at, depth + 1, parts);
    ((struct sieve_part *)(void *)parts->base)[number].end = m->part_n;
}

/* Cuts the longest part headers until all fit in SIEVE_HEADER_MAX. */
static void part_headers_limit(struct sieve_message *m)
{
    for (size_t most = SIEVE_HEADER_MAX;; most /= 2) {
        size_t sum = 0;
        for (uint32_t i = 1; i < m->part_n; i++) {
            struct sieve_part *p = &m->parts[i];
            p->header_n = p->record.header_n < most ? (size_t)p->record.header_n : most;
            sum += p->header_n;
        }
        if (sum <= SIEVE_HEADER_MAX)
            return;
    }
}

/* Without a valid summary, the message is one text part. */
static void parts_load(struct sieve_message *m, struct slice summary, uint64_t header_n)
{
    AUTO_BUF parts = {};
    struct reader r;

    mime_summary_open(summary, &r);
    parts_read(m, &r, 0, 1, &parts);
    if (r.failed) {
        struct sieve_part whole = {.record = {.body_at = header_n,
                                              .body_n = m->size - header_n,
                                              .type = SLICE_LITERAL("text"),
                                              .subtype = SLICE_LITERAL("plain")},
                                   .end = 1};
        buf_clear(&parts);
        buf_append(&parts, &whole, sizeof(whole));
        m->part_n = 1;
        m->cache->parts_hidden = sieve_part_limits[PART_LIMIT_SUMMARY];
    }
    m->parts = arena_alloc(&m->cache->arena, buf_len(&parts));
    ENSURE(parts.base != NULL);
    memcpy(m->parts, buf_slice(&parts).p, buf_len(&parts));
    m->parts[0].header = &m->header;
    part_headers_limit(m);
}

uint32_t sieve_message_part_end(const struct sieve_message *m, uint32_t part)
{
    ENSURE(part < m->part_n);
    return m->parts[part].end;
}

int sieve_part_header(struct sieve_view *v, uint32_t part, const struct sieve_header **header_r)
{
    ENSURE(part < v->message->part_n);
    struct sieve_cache *cache = v->message->cache;
    struct sieve_part *p = &v->message->parts[part];

    pthread_mutex_lock(&cache->lock);
    *header_r = p->header;
    pthread_mutex_unlock(&cache->lock);
    if (*header_r)
        return 0;
    int status = sieve_view_gather(v, p->record.header_at, p->header_n);
    if (status)
        return status;
    pthread_mutex_lock(&cache->lock);
    if (!p->header) {
        struct sieve_header *h = arena_alloc(&cache->arena, sizeof(*h));
        header_index(h, cache, arena_copy(&cache->arena, buf_slice(&v->gathered)), p->header_n < p->record.header_n);
        p->header = h;
    }
    *header_r = p->header;
    pthread_mutex_unlock(&cache->lock);
    buf_clear(&v->gathered);
    return 0;
}

/* ---- the message ---- */

static bool ends_with_empty_line(struct slice header)
{
    if (header.n == 0 || header.p[--header.n] != '\n')
        return false;
    header.n -= header.n > 0 && header.p[header.n - 1] == '\r';
    return header.n == 0 || header.p[header.n - 1] == '\n';
}

static struct sieve_cache *cache_new(void)
{
    struct sieve_cache *cache = mem_zalloc(sizeof(*cache));
    pthread_mutex_init(&cache->lock, NULL);
    return cache;
}

static void cache_free(struct sieve_cache *cache)
{
    if (!cache)
        return;
    sieve_memos_close(cache);
    arena_close(&cache->arena);
    pthread_mutex_destroy(&cache->lock);
    mem_free(cache);
}

struct sieve_message *sieve_message_new(struct slice header, uint64_t size, struct slice summary)
{
    struct sieve_message *m = mem_zalloc(sizeof(*m));

    m->cache = cache_new();
    m->size = size;
    header = slice_first(header, size < SIEVE_HEADER_MAX ? (size_t)size : SIEVE_HEADER_MAX);
    header.n = header_length(header);
    m->start = header;
    m->summary = summary;
    bool ended = ends_with_empty_line(header);
    header_index(&m->header, m->cache, header, !ended && header.n < size);
    parts_load(m, summary, header.n);
    m->has_body = ended || m->parts[0].record.body_n > 0;
    return m;
}

void sieve_message_free(struct sieve_message **mp)
{
    struct sieve_message *m = PTR_TAKE(*mp);
    if (!m)
        return;
    cache_free(m->cache);
    cache_free(m->replaced);
    mem_free(m);
}

void sieve_message_header_replace(struct sieve_message *m, struct slice header)
{
    if (!m->replaced)
        m->parts[0].header = memcpy(arena_alloc(&m->cache->arena, sizeof(m->header)), &m->header, sizeof(m->header));
    cache_free(m->replaced);
    m->replaced = cache_new();
    header_index(&m->header, m->replaced, header, false);
    m->header.cut = m->parts[0].header->cut;
}

struct slice sieve_message_header(const struct sieve_message *m)
{
    return m->header.text;
}

struct sieve_fields sieve_message_fields(const struct sieve_message *m, struct slice name)
{
    return sieve_header_fields(&m->header, name);
}
