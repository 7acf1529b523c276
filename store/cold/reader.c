/* Reads of cold bodies (store/cold.h): ranged requests with read-ahead, through a cache. Any thread.
 * No view stays open during a request. A pack outlives its last body by hours, so a location stays good for a read. */
#include "store/bodies/record.h"
#include "store/cold/pack.h"
#include "store/cold/ranges.h"

enum {
    AHEAD_HEADER = 2 * (PACK_CHUNK + PACK_TAG), /* for a read that may want only the message's header */
    AHEAD_BODY = 2 << 20,
    AHEAD_BULK = 8 << 20,
};

struct cold_reader {
    struct store *store;
    struct cold_access access;
    struct ranges ranges;
    _Atomic uint64_t reads, cache_hits, suspect;
};

/* One read of one body. */
struct cold_read {
    struct cold_reader *reader;
    struct store_pack pack;
    char name[PACK_NAME_SIZE];
    struct pack_entry entry;
    struct pack_key key;
    uint64_t size;
    uint64_t ahead, end; /* a request fetches at least `ahead` bytes, but nothing from `end` on */
    bool requested;
    struct err_detail *e;
};

struct cold_reader *cold_reader_new(struct store *s, const struct cold_access *a, size_t cache_bytes)
{
    struct cold_reader *r = mem_zalloc(sizeof *r);
    r->store = s;
    r->access = *a;
    ranges_init(&r->ranges, a->bucket, cache_bytes);
    return r;
}

void cold_reader_free(struct cold_reader **r)
{
    if (*r)
        ranges_close(&(*r)->ranges);
    mem_free(PTR_TAKE(*r));
}

uint64_t cold_reader_suspect_take(struct cold_reader *r)
{
    return atomic_exchange(&r->suspect, 0);
}

void cold_reader_stats(struct cold_reader *r, struct cold_reader_stats *st_r)
{
    *st_r =
        (struct cold_reader_stats){atomic_load(&r->reads), atomic_load(&r->cache_hits), lru_weight(&r->ranges.cache)};
}

/* The first `max` bytes of each body that is cold. Returns their number. */
static size_t fronts_locate(struct cold_reader *r, const struct body_hash *hashes, size_t n, uint64_t max,
                            struct pack_range *fronts_r)
{
    AUTO_VIEW v = nullptr;
    struct store_content c;
    struct store_pack pack;
    size_t found = 0;
    if (store_view_open(r->store, &v))
        return 0;
    for (size_t i = 0; i < n; i++)
        if (store_content_get(v, &hashes[i], &c) == 0 && c.pack && store_pack_get(v, c.pack, &pack) == 0)
            fronts_r[found++] = (struct pack_range){pack, c.offset, c.offset + (c.length < max ? c.length : max)};
    return found;
}

bool cold_needs_request(struct cold_reader *r, const struct body_hash *hash)
{
    struct pack_range front;
    return fronts_locate(r, hash, 1, PACK_CHUNK + PACK_TAG, &front) && !ranges_have(&r->ranges, &front);
}

size_t cold_prefetch_plan(struct cold_reader *r, uint64_t account, const struct body_hash *hashes, size_t n, bool whole,
                          struct cold_prefetch **plan_r)
{
    struct pack_range *fronts = mem_alloc(n * sizeof *fronts);
    n = fronts_locate(r, hashes, n, whole ? AHEAD_BODY : AHEAD_HEADER, fronts);
    n = ranges_plan(&r->ranges, account, fronts, n, plan_r);
    mem_free(fronts);
    return n;
}

static int read_begin(struct cold_read *c, const struct body_hash *hash)
{
    struct store_view *v;
    struct store_content content = {0};
    int rc = store_view_open(c->reader->store, &v);
    if (rc)
        return err_set(c->e, ERR_UNAVAILABLE, "cannot read the metadata store");
    rc = store_content_get(v, hash, &content);
    if (rc == 0)
        rc = store_pack_get(v, content.pack, &c->pack);
    store_view_close(&v);
    if (rc)
        return err_set(c->e, rc, "the message is not in the bucket");
    store_pack_name(&c->pack, c->name);
    c->entry = (struct pack_entry){*hash, content.offset, content.length};
    c->size = content.size;
    c->end = (uint64_t)content.offset + content.length;
    return pack_key_derive(&c->reader->access, &c->pack, &c->key, c->e);
}

static int read_end(struct cold_read *c, int rc)
{
    struct cold_reader *r = c->reader;
    mem_wipe(&c->key, sizeof c->key);
    if (rc == 0) {
        atomic_fetch_add(&r->reads, 1);
        atomic_fetch_add(&r->cache_hits, !c->requested);
    }
    if (rc != ERR_CORRUPT)
        return rc;
    atomic_store(&r->suspect, c->pack.id);
    lru_remove(&r->ranges.cache, lru_key_of(c->pack.id, 0, 0, UINT64_MAX)); /* the next response may be right */
    return err_set(c->e, rc, "%s is missing or damaged", c->name);
}

/* *chunks_r points into *data_r. */
static int span_fetch(struct cold_read *c, const struct pack_span *span, struct bytes **data_r, struct slice *chunks_r)
{
    const struct pack_range range = {c->pack, span->offset, span->offset + span->length};
    const uint64_t ahead_end = range.at + c->ahead < c->end ? range.at + c->ahead : c->end;
    uint64_t at;
    int rc = ranges_get(&c->reader->ranges, &range, ahead_end, data_r, &at, &c->requested, c->e);
    if (rc)
        return rc == ERR_NOTFOUND ? ERR_CORRUPT : rc;
    *chunks_r = slice_make((*data_r)->p + (span->offset - at), span->length);
    return 0;
}

/* The plain bytes [from, from + count) of the entry. *part_r points into *plain_r. */
static int plain_read(struct cold_read *c, uint64_t from, uint64_t count, struct bytes **plain_r, struct slice *part_r)
{
    struct pack_span span;
    struct bytes *data = NULL;
    struct slice chunks;
    int rc = pack_span_of(&c->entry, from, count, &span);
    if (rc == 0)
        rc = span_fetch(c, &span, &data, &chunks);
    if (rc == 0)
        rc = pack_chunks_open(&c->key, &c->entry.hash, span.offset, chunks, plain_r);
    if (rc == 0)
        *part_r = slice_make((*plain_r)->p + span.skip, count);
    bytes_unref(&data);
    return rc;
}

static int blocks_read(struct cold_read *c, const struct record_header *h, struct slice index, uint64_t from,
                       uint64_t count, struct bytes **octets_r)
{
    struct record_run run = record_run_of(h, index, from, count);
    struct bytes *plain = NULL;
    struct slice blocks;
    int rc = plain_read(c, run.at + index.n, run.stored, &plain, &blocks);
    if (rc)
        return rc;
    *octets_r = bytes_new(run.octets);
    if (record_run_unpack(h, index, &run, blocks, (*octets_r)->p) != 0) {
        bytes_unref(octets_r);
        rc = ERR_CORRUPT;
    }
    bytes_unref(&plain);
    return rc;
}

static int range_read(struct cold_read *c, uint64_t from, uint64_t count, struct bytes **octets_r)
{
    struct record_header h = {.size = c->size};
    struct bytes *plain = NULL;
    struct slice front;
    bool header_only = from == 0 && count <= RECORD_BLOCK;
    c->ahead = header_only || from >= AHEAD_BODY ? AHEAD_HEADER : AHEAD_BODY;
    int rc = plain_read(c, 0, RECORD_HEADER_SIZE + record_index_size(&h), &plain, &front);
    if (rc)
        return rc;
    struct slice index = slice_from(front, RECORD_HEADER_SIZE);
    if (record_header_parse(front.p, &h) != 0 || h.size != c->size || record_index_check(&h, index) != 0)
        rc = ERR_CORRUPT;
    c->ahead = header_only ? AHEAD_HEADER : AHEAD_BODY;
    if (rc == 0)
        rc = blocks_read(c, &h, index, from, count, octets_r);
    bytes_unref(&plain);
    return rc;
}

int cold_range_read(struct cold_reader *r, const struct body_hash *hash, uint64_t from, uint64_t count,
                    struct blob_range *range_r, struct err_detail *e)
{
    struct cold_read c = {.reader = r, .e = e};
    struct bytes *octets = NULL;
    int rc = read_begin(&c, hash);
    if (rc == 0 && from >= c.size)
        octets = bytes_new(0);
    else if (rc == 0)
        rc = range_read(&c, from, count == 0 ? 1 : count < c.size - from ? count : c.size - from, &octets);
    if (rc == 0)
        *range_r = (struct blob_range){.octets = octets, .at = from / RECORD_BLOCK * RECORD_BLOCK, .size = c.size};
    return read_end(&c, rc);
}

int cold_record_read(struct cold_reader *r, const struct body_hash *hash, bool bulk, struct bytes **record_r,
                     struct err_detail *e)
{
    struct cold_read c = {.reader = r, .e = e};
    struct bytes *data = NULL;
    struct slice chunks;
    int rc = read_begin(&c, hash);
    if (bulk) {
        const size_t cacheable = r->ranges.cache.config.weight_max / 2;
        c.ahead = cacheable < AHEAD_BULK ? cacheable : AHEAD_BULK;
        c.end = c.pack.bytes;
    }
    if (rc == 0)
        rc = span_fetch(&c, &(struct pack_span){c.entry.offset, c.entry.length, 0}, &data, &chunks);
    if (rc == 0)
        rc = pack_record_open(&c.key, &c.entry, chunks, record_r);
    bytes_unref(&data);
    return read_end(&c, rc);
}
