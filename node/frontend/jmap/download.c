/* Downloads (RFC 8620 section 6.2), whole or of one range. On the request's coroutine. */
#include "base/percent.h"
#include "base/split.h"
#include "node/frontend/jmap/blob.h"
#include "node/identity/auth/auth.h"
#include "node/frontend/jmap/internal.h"
#include "protocol/http/range.h"

#include <inttypes.h>

enum { TYPE_BYTES_MAX = 255, NAME_BYTES_MAX = 1024 };

struct download {
    struct jmap_context *context;
    struct jmap_blob blob;
    const char *id, *name, *type;
    int status;
    uint64_t size;           /* of the whole blob; known unless the status is 200 */
    struct http_range range; /* for status 206 */
    struct http_range rest;  /* the bytes still to skip, and then to send */
    bool has_begun, is_cut;
};

/* The client chooses the type, and the content is a stranger's. A page of this origin could load it as a script, a worker or a
 * style sheet, which neither `attachment` nor the response's own policy prevents. */
static bool is_executed(const struct http_call *http)
{
    const struct slice passive = SLICE_LITERAL("empty document iframe image audio video track");
    const struct slice destination = http_call_header(http, "Sec-Fetch-Dest");
    return destination.n > 0 && !split_has(passive, ' ', destination);
}

static bool type_is_valid(const char *type)
{
    size_t n = strlen(type);
    for (size_t i = 0; i < n; i++)
        if ((uint8_t)type[i] < ' ' || (uint8_t)type[i] > '~')
            return false;
    return n <= TYPE_BYTES_MAX && strchr(type, '/');
}

/* RFC 6266: `filename` for old clients, and the exact name in `filename*`. */
static void disposition_add(struct http_call *http, struct slice name)
{
    AUTO_BUF field = {};
    buf_append_str(&field, "attachment; filename=\"");
    for (size_t i = 0; i < name.n; i++)
        buf_append_byte(&field, strchr(PERCENT_UNRESERVED " ()+,", name.p[i]) ? name.p[i] : '_');
    buf_append_str(&field, "\"; filename*=UTF-8''");
    percent_encode(name, PERCENT_UNRESERVED, &field);
    http_call_add_header(http, "Content-Disposition", "%.*s", (int)buf_len(&field), (const char *)buf_slice(&field).p);
}

static void response_begin(struct download *d)
{
    struct http_call *http = d->context->request.http;
    uint64_t size = 0;
    disposition_add(http, slice_str(d->name));
    http_call_add_header(http, "Content-Security-Policy", "sandbox; default-src 'none'");
    http_call_add_header(http, "Cache-Control", "private, immutable, max-age=86400");
    http_call_add_header(http, "Vary", "Authorization, Cookie, Sec-Fetch-Dest");
    http_call_add_header(http, "Accept-Ranges", "bytes");
    http_call_add_header(http, "ETag", "\"%s\"", d->id);
    if (d->status == 206) {
        http_call_add_header(http, "Content-Range", "bytes %" PRIu64 "-%" PRIu64 "/%" PRIu64, d->range.at,
                             d->range.at + d->range.n - 1, d->size);
        http_call_download_begin(http, 206, d->type, d->range.n);
    } else if (jmap_blob_size(&d->blob, &size)) {
        http_call_download_begin(http, 200, d->type, size);
    } else {
        http_call_stream_begin(http, 200, d->type);
    }
    d->has_begun = true;
}

/* The response begins with the first piece, so that a body that cannot be read still gets an error status. */
static bool piece_send(void *arg, struct slice piece)
{
    struct download *d = arg;
    size_t skipped = slice_first(piece, d->rest.at).n;
    piece = slice_first(slice_from(piece, skipped), d->rest.n);
    d->rest.at -= skipped;
    d->rest.n -= piece.n;
    if (piece.n == 0)
        return true;
    if (!d->has_begun)
        response_begin(d);
    counter_add(d->context->server->downloaded, piece.n);
    logins_count_download(d->context->request.worker->services, d->context->request.client.account, piece.n);
    d->is_cut = !http_call_stream_write(d->context->request.http, piece) || !request_room_wait(&d->context->request);
    return !d->is_cut && d->rest.n > 0;
}

static bool piece_count(void *size, struct slice piece)
{
    *(uint64_t *)size += piece.n;
    return true;
}

/* RFC 9110 section 13.1.5. */
static bool if_range_holds(const struct download *d)
{
    struct slice tag = http_call_header(d->context->request.http, "If-Range"), id = slice_str(d->id);
    return tag.n == 0 || (tag.n == id.n + 2 && slice_eq(slice_make(tag.p + 1, id.n), id));
}

/* Sets the status, and what to send. An encoded part has no known size or offsets, so it is decoded once to measure it, and again
 * up to the end of the range. Returns as jmap_blob_read does. */
static int range_select(struct download *d)
{
    struct slice field = http_call_header(d->context->request.http, "Range");
    d->status = 200;
    d->rest.n = UINT64_MAX;
    if (field.n == 0 || !if_range_holds(d))
        return 0;
    bool is_plain = jmap_blob_size(&d->blob, &d->size);
    if (!is_plain) {
        d->size = 0;
        int rc = jmap_blob_download(&d->context->call, &d->blob, piece_count, &d->size);
        if (rc)
            return rc;
    }
    d->status = http_range_parse(field, d->size, &d->range);
    d->rest = d->range;
    if (is_plain && jmap_blob_id_narrow(&d->blob.id, d->range.at, d->range.n, slice_make(NULL, 0)))
        d->rest.at = 0;
    return 0;
}

static void blob_send(struct download *d)
{
    struct jmap_context *x = d->context;
    struct jmap_reads reads = {0};
    struct store_email e;
    if (d->blob.id.layer_n > 0 || !d->blob.body.handle ||
        store_email_get(x->request.view, &x->call.arena, x->account, d->blob.body.handle, &e))
        e = (struct store_email){0};
    request_view_close(&x->request);
    jmap_reads_begin(&reads, &x->call, &e);
    int rc = range_select(d);
    if (rc == 0 && d->status != 416)
        rc = jmap_blob_download(&x->call, &d->blob, piece_send, d);
    jmap_reads_end(&reads);
    if (d->status == 416) {
        http_call_add_header(x->request.http, "Content-Range", "bytes */%" PRIu64, d->size);
        jmap_reply_error(x, 416, "the range begins after the end of the blob");
        return;
    }
    if (rc == 0 && !d->has_begun)
        response_begin(d);
    if (rc == 0 && !d->is_cut) {
        http_call_stream_end(x->request.http);
        x->request.http = NULL;
    } else if (d->has_begun) {
        jmap_reply_abort(x);
    } else {
        jmap_reply_error(x, rc == ERR_NOTFOUND ? 404 : 503, "the blob cannot be read");
    }
}

/* The index is waited for only if the blob is not found without it: an upload needs none. */
static bool blob_find(struct jmap_context *x, const char *account, struct slice id, struct jmap_blob *blob_r)
{
    (void)request_view_renew(&x->request);
    x->account = jmap_account_find(x->request.view, account);
    if (!x->account)
        return false;
    if (jmap_blob_find(&x->call, x->account, id, blob_r))
        return true;
    x->needs_index = true;
    return request_view_renew(&x->request) && jmap_blob_find(&x->call, x->account, id, blob_r);
}

void jmap_download_serve(struct jmap_context *x)
{
    struct slice path = slice_from(x->request.http->path, strlen(JMAP_DOWNLOAD_PATH));
    const char *account = jmap_segment_take(x, &path), *id = jmap_segment_take(x, &path);
    struct download d = {
        .context = x, .id = id, .name = jmap_segment_take(x, &path), .type = jmap_parameter(x, "type")};
    if (!d.type || !d.type[0])
        d.type = "application/octet-stream";
    if (!type_is_valid(d.type) || strlen(d.name) > NAME_BYTES_MAX)
        jmap_reply_error(x, 400, "the type is not a media type, or the name is too long");
    else if (is_executed(x->request.http))
        jmap_reply_error(x, 403, "a blob cannot be loaded as a script, a style sheet or a plug-in");
    else if (blob_find(x, account, slice_str(id), &d.blob))
        blob_send(&d);
    else if (jmap_failed(&x->call))
        jmap_reply_error(x, 503, "the account's index is being built; try again soon");
    else
        jmap_reply_error(x, 404, "there is no such blob");
}
