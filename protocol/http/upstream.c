#include "protocol/http/upstream.h"

#include "base/mem.h"
#include "base/text.h"
#include "protocol/http/response.h"

#include <llhttp.h>
#include <stdio.h>

#define HOP_BY_HOP "Connection Keep-Alive Content-Length Transfer-Encoding TE Trailer Upgrade "
#define NOT_IN_REQUESTS HOP_BY_HOP "Expect Host Cookie Authorization Proxy-Authorization"
#define NOT_IN_RESPONSES                                                                                               \
    HOP_BY_HOP "X-Content-Type-Options Alt-Svc Clear-Site-Data Strict-Transport-Security Service-Worker-Allowed NEL "  \
               "Report-To"

enum { FIELDS_MAX = 32 * 1024 };

struct parser {
    struct http_upstream_response response; /* first */
    llhttp_t llhttp;
    bool is_head;
    struct buf name, value;
};

/* ---- requests ---- */

static struct slice item_take(struct slice *fields)
{
    struct slice rest = slice_from(*fields, 1);
    *fields = slice_from(rest, slice_find(rest, 0));
    return slice_first(rest, rest.n - fields->n);
}

void http_upstream_head_write(struct buf *out, const struct http_request *r, struct slice credentials)
{
    buf_printf(out, "%s %.*s%s", r->is_head ? "HEAD" : r->method, (int)r->path.n, (const char *)r->path.p,
               r->query.n ? "?" : "");
    buf_append_slice(out, r->query);
    buf_append_str(out, " HTTP/1.1\r\n");
    http_field_format(out, "Host", r->host);
    for (struct slice rest = r->fields; rest.n > 0;) {
        struct slice name = item_take(&rest);
        struct slice value = item_take(&rest);
        if (!words_have(NOT_IN_REQUESTS, name)) {
            buf_append_slice(out, name);
            http_field_format(out, "", value);
        }
    }
    if (r->is_chunked)
        buf_append_str(out, "Transfer-Encoding: chunked\r\n");
    else if (r->has_length)
        buf_printf(out, "Content-Length: %llu\r\n", (unsigned long long)r->length);
    buf_append_slice(out, credentials);
    buf_append_str(out, "\r\n");
}

void http_upstream_body_write(struct buf *out, const struct http_request *r, struct slice piece, bool is_last)
{
    if (r->is_chunked && piece.n)
        buf_printf(out, "%zx\r\n", piece.n);
    buf_append_slice(out, piece);
    if (r->is_chunked)
        buf_printf(out, "%s%s", piece.n ? "\r\n" : "", is_last ? "0\r\n\r\n" : "");
}

/* ---- responses ---- */

static int collect(struct parser *p, struct buf *to, const char *at, size_t n)
{
    buf_append(to, at, n);
    return p->response.status || buf_len(to) + buf_len(&p->response.fields) > FIELDS_MAX ? -1 : 0;
}

static int on_name(llhttp_t *llhttp, const char *at, size_t n)
{
    struct parser *p = llhttp->data;
    return memchr(at, ' ', n) ? -1 : collect(p, &p->name, at, n);
}

static int on_value(llhttp_t *llhttp, const char *at, size_t n)
{
    struct parser *p = llhttp->data;
    return collect(p, &p->value, at, n);
}

static int on_field_complete(llhttp_t *llhttp)
{
    struct parser *p = llhttp->data;
    struct http_upstream_response *r = &p->response;
    struct slice name = buf_slice(&p->name);
    struct slice value = buf_slice(&p->value);
    if (words_have("Content-Type", name) && value.n) {
        snprintf(r->content_type, sizeof r->content_type, "%.*s", (int)value.n, (const char *)value.p);
    } else if (!words_have(NOT_IN_RESPONSES, name)) {
        buf_append_slice(&r->fields, name);
        http_field_format(&r->fields, "", value);
    }
    buf_clear(&p->name);
    buf_clear(&p->value);
    return 0;
}

static int on_head_complete(llhttp_t *llhttp)
{
    struct parser *p = llhttp->data;
    struct http_upstream_response *r = &p->response;
    if (llhttp->status_code < 200)
        return -1;
    r->status = llhttp->status_code;
    r->has_length = llhttp->flags & F_CONTENT_LENGTH;
    r->length = llhttp->content_length;
    r->keep_alive = llhttp_should_keep_alive(llhttp);
    if (r->has_length && (llhttp->flags & F_TRANSFER_ENCODING))
        return -1;
    return p->is_head || r->status == 204 || r->status == 304; /* 1: there is no body */
}

static int on_body(llhttp_t *llhttp, const char *at, size_t n)
{
    struct parser *p = llhttp->data;
    buf_append(&p->response.content, at, n);
    return 0;
}

static int on_complete(llhttp_t *llhttp)
{
    struct parser *p = llhttp->data;
    p->response.is_complete = true;
    return HPE_PAUSED;
}

struct http_upstream_response *http_upstream_response_new(bool is_head)
{
    static const llhttp_settings_t settings = {.on_header_field = on_name,
                                               .on_header_value = on_value,
                                               .on_header_value_complete = on_field_complete,
                                               .on_headers_complete = on_head_complete,
                                               .on_body = on_body,
                                               .on_message_complete = on_complete};
    struct parser *p = mem_zalloc(sizeof *p);
    llhttp_init(&p->llhttp, HTTP_RESPONSE, &settings);
    p->llhttp.data = p;
    p->is_head = is_head;
    return &p->response;
}

bool http_upstream_response_feed(struct http_upstream_response *r, struct slice in)
{
    struct parser *p = (struct parser *)(void *)r;
    if (r->is_complete || in.n == 0)
        return in.n == 0;
    llhttp_errno_t error = llhttp_execute(&p->llhttp, (const char *)in.p, in.n);
    return error == HPE_OK || (error == HPE_PAUSED && llhttp_get_error_pos(&p->llhttp) == (const char *)in.p + in.n);
}

void http_upstream_response_free(struct http_upstream_response **r)
{
    struct parser *p = (struct parser *)(void *)*r;
    if (!p)
        return;
    *r = NULL;
    buf_wipe(&p->response.fields);
    buf_close(&p->response.content);
    buf_close(&p->name);
    buf_wipe(&p->value);
    mem_free(p);
}
