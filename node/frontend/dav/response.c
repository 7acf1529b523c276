/* The response to a WebDAV request: whole, as a stream, or a refusal. On the request's coroutine. */
#include "node/identity/auth/auth.h"
#include "node/frontend/dav/request.h"
#include "protocol/http/request.h"
#include "protocol/http/response.h"

enum { PIECE_BYTES = 128 * 1024, GZIP_BYTES_MIN = 16 * 1024 };

bool dav_has_ended(const struct dav_request *r)
{
    return !r->base.http;
}

void dav_header_add(struct dav_request *r, const char *name, const char *value)
{
    if (!dav_has_ended(r) && !r->is_streaming)
        http_call_add_header(r->base.http, name, "%s", value);
}

static void download_count(struct dav_request *r, size_t bytes)
{
    if (r->user && r->status < 400)
        logins_count_download(r->base.frame.services, r->user, bytes);
}

void dav_respond(struct dav_request *r, int status, const char *type, struct slice body)
{
    if (dav_has_ended(r))
        return;
    r->status = status;
    download_count(r, body.n);
    if (status == 429 || status == 503)
        dav_header_add(r, "Retry-After", "5");
    if (r->is_streaming)
        http_call_abort(r->base.http);
    else
        http_call_respond(r->base.http, status, type, body);
    r->base.http = NULL;
}

/* ---- responses of any size ---- */

void dav_begin(struct dav_request *r, int status, const char *type)
{
    if (!dav_has_ended(r))
        r->status = status;
    r->type = type;
    r->root = NULL;
    buf_clear(&r->out);
}

void dav_xml_begin(struct dav_request *r, int status, const char *root)
{
    dav_begin(r, status, DAV_TYPE_XML);
    r->root = root;
    buf_printf(&r->out, "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<%s" DAV_XMLNS ">", root);
    if (status == 207 && dav_prefers(r, "return=minimal"))
        dav_header_add(r, "Preference-Applied", "return=minimal");
}

bool dav_is_full(const struct dav_request *r)
{
    return buf_len(&r->out) >= PIECE_BYTES;
}

/* Only a multistatus: it has no ETag that would have to differ, and no other site can ask for it and measure its size. */
static bool may_compress(const struct dav_request *r)
{
    return r->status == 207 && buf_len(&r->out) >= GZIP_BYTES_MIN &&
           http_accepts_gzip(dav_header(r, "Accept-Encoding"));
}

static void stream_begin(struct dav_request *r)
{
    if (may_compress(r)) {
        dav_header_add(r, "Content-Encoding", "gzip");
        r->gzip = gzip_stream_new();
    }
    http_call_stream_begin(r->base.http, r->status, r->type);
    r->is_streaming = true;
}

static void piece_write(struct dav_request *r, bool is_last)
{
    AUTO_BUF compressed = {};
    struct slice piece = slice_first(buf_slice(&r->out), PIECE_BYTES);
    if (!r->is_streaming)
        stream_begin(r);
    if (r->gzip)
        gzip_stream_write(r->gzip, piece, is_last, &compressed);
    (void)http_call_stream_write(r->base.http, r->gzip ? buf_slice(&compressed) : piece);
    download_count(r, piece.n);
    buf_consume(&r->out, piece.n);
}

bool dav_flush(struct dav_request *r)
{
    if (dav_has_ended(r) || !dav_memory_charge(r, 0))
        return false;
    if (dav_is_full(r)) {
        request_view_close(&r->base);
        do
            piece_write(r, false);
        while (request_room_wait(&r->base) && dav_is_full(r));
        (void)request_view_renew(&r->base);
    }
    return request_yield(&r->base);
}

void dav_end(struct dav_request *r)
{
    if (r->root)
        xml_put_close(&r->out, r->root);
    if (dav_has_ended(r) || r->failure || (dav_is_full(r) && !dav_flush(r)))
        return;
    if (!r->is_streaming && !may_compress(r)) {
        dav_respond(r, r->status, r->type, buf_slice(&r->out));
        return;
    }
    piece_write(r, true);
    http_call_stream_end(r->base.http);
    r->base.http = NULL;
}

/* ---- refusals ---- */

bool dav_refuse(struct dav_request *r, int status, const char *reason)
{
    if (dav_has_ended(r))
        return false;
    r->reason = arena_str(r->arena, slice_str(reason));
    dav_respond(r, status, HTTP_TEXT_PLAIN, slice_str(dav_printf(r, "%s\n", reason)));
    return false;
}

bool dav_refuse_condition(struct dav_request *r, int status, const char *condition, const char *content,
                          const char *reason)
{
    if (dav_has_ended(r))
        return false;
    r->reason = arena_str(r->arena, slice_str(reason));
    dav_xml_begin(r, status, "D:error");
    buf_printf(&r->out, "<%s>%s</%s>", condition, content ? content : "", condition);
    xml_put_element(&r->out, "{http://twistedmatrix.com/xml_namespace/dav/}error-description", slice_str(reason));
    xml_put_close(&r->out, r->root);
    dav_respond(r, status, r->type, buf_slice(&r->out));
    return false;
}

bool dav_refuse_error(struct dav_request *r, int error)
{
    static const struct refusal {
        int error, status;
        const char *condition, *reason;
    } refusals[] = {
        {ERR_NOTFOUND, 404, NULL, "there is no such resource"},
        {ERR_DENIED, 403, "D:need-privileges", "the user lacks the rights for this"},
        {ERR_EXISTS, 409, NULL, "the name or the UID is in use"},
        {ERR_QUOTA, 507, "D:quota-not-exceeded", "the account is over its quota, or has too many items or collections"},
        {ERR_NOSPACE, 507, "D:sufficient-disk-space", "the server is short of disk space"},
        {ERR_TOOBIG, 413, NULL, "the request is too large"},
        {ERR_INVALID, 400, NULL, "the request is not valid"},
        {ERR_BUSY, 429, NULL, "a rate limit is exceeded; try again later"},
        {ERR_CORRUPT, 500, NULL, "stored data is corrupt"},
        {ERR_CONFLICT, 503, NULL, "other clients keep changing the resource; try again"},
        {0, 503, NULL, "the server cannot do this now; try again"},
    };
    const struct refusal *f = refusals;
    if (r->failure)
        return dav_refuse(r, 503, r->failure);
    while (f->error && f->error != error)
        f++;
    return f->condition ? dav_refuse_condition(r, f->status, f->condition, NULL, f->reason)
                        : dav_refuse(r, f->status, f->reason);
}
