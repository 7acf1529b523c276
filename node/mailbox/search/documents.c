#include "node/mailbox/search/documents.h"

#include "base/clock.h"
#include "node/core/crash/blocks.h"
#include "node/core/runtime/body_source.h"
#include "node/mailbox/search/texts/attached.h"
#include "protocol/mime/attachments.h"

enum { BUCKET_WAIT_MS = 10000, CACHE_BYTES = 6 << 20 };

static bool content_take(void *arg, const struct store_content *c)
{
    *(struct store_content *)arg = *c;
    return false;
}

int document_source_open(struct document_source *d)
{
    struct store_view *v;
    struct store_content c = {0};
    struct slice summary;
    int rc = store_view_open(d->services->store, &v);
    if (rc)
        return rc;
    store_content_each(v, d->content - 1, content_take, &c);
    if (c.email_id == d->content && store_summary(v, d->content, &summary) == 0)
        d->summary = bytes_copy(summary);
    store_view_close(&v);
    if (!d->summary)
        return ERR_NOTFOUND;
    if (crash_blocks_message(&c.hash))
        return PARSER_REFUSED;
    d->job.hash = c.hash;
    d->job.size = c.size;
    d->refs = c.refs;
    d->is_in_bucket = c.pack && !blob_has(d->services->blobs, &c.hash);
    return 0;
}

void document_source_close(struct document_source *d)
{
    bytes_unref(&d->summary);
    bytes_unref(&d->piece.octets);
}

static int fetch(struct document_source *d, uint64_t at, uint64_t count)
{
    struct body_get get = {.hash = d->job.hash, .from = at, .deadline_ms = clock_steady_ms() + BUCKET_WAIT_MS};
    if (at == 0)
        body_source_prefetch(d->services, &get, 0, count, &d->hint);
    int rc = body_source_wait(d->services, &get, count, &d->piece);
    d->has_fetch_failed = rc != 0;
    return rc;
}

static int body_read(void *arg, uint64_t at, uint64_t count, struct slice *bytes_r)
{
    struct document_source *d = arg;
    if (at < d->piece.at || at - d->piece.at >= bytes_slice(d->piece.octets).n) {
        bytes_unref(&d->piece.octets);
        if (d->is_in_bucket ? fetch(d, at, count)
                            : blob_range_read(d->services->blobs, &d->job.hash, at, count, &d->piece))
            return ERR_NOTFOUND;
    }
    *bytes_r = slice_from(bytes_slice(d->piece.octets), (size_t)(at - d->piece.at));
    return 0;
}

void document_cache_close(struct document_cache *c)
{
    number_map_close(&c->offsets);
    buf_close(&c->documents);
}

int document_of_message(struct document_source *d, struct document_cache *cache, struct buf *out)
{
    uint64_t at;
    d->is_cached = number_map_get(&cache->offsets, d->content, &at);
    if (d->is_cached) {
        struct reader in = {.in = slice_from(buf_slice(&cache->documents), (size_t)at)};
        buf_set(out, read_bytes(&in, SIZE_MAX));
        return 0;
    }
    d->job.kind = PARSE_INDEX;
    d->job.arguments = bytes_slice(d->summary);
    d->job.read = body_read;
    d->job.arg = d;
    int rc = parsers_run(d->services->parsers, &d->job, out);
    if (rc || d->refs < 2)
        return rc;
    if (buf_len(&cache->documents) > CACHE_BYTES)
        document_cache_close(cache);
    number_map_add(&cache->offsets, d->content, buf_len(&cache->documents));
    buf_put_bytes(&cache->documents, buf_slice(out));
    return 0;
}

int document_of_attachments(struct document_source *d, struct buf *out)
{
    struct parser_job job = {.kind = PARSE_TEXT, .hash = d->job.hash, .account = d->job.account};
    struct slice text;
    CRASH_MESSAGE(.content = d->content, .hash = job.hash);
    buf_clear(out);
    if (!attachments_any(bytes_slice(d->summary)))
        return 0;
    if (!attached_has(d->services->attached, &job.hash))
        return ERR_NOTFOUND;
    struct bytes *file = attached_read(d->services->attached, &job.hash, &text);
    if (file) {
        job.front = text;
        job.size = text.n;
    } else if (!attached_has(d->services->attached, &job.hash)) { /* it was corrupt, not empty */
        return ERR_NOTFOUND;
    }
    int rc = parsers_run(d->services->parsers, &job, out);
    bytes_unref(&file);
    return rc;
}
