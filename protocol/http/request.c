#include "protocol/http/request.h"

#include "base/mem.h"
#include "base/split.h"

#include <llhttp.h>

/* Chunk sizes, extensions and trailers may take HTTP_HEAD_MAX bytes, and this many for each byte of content. */
enum { FRAMING_PER_BYTE = 8 };

struct http_parser {
    llhttp_t llhttp;
    bool accepts_bare_lf;
    struct buf head;   /* with CRLF line ends; llhttp sees it in one piece */
    struct buf fields; /* for each field: NUL, name, NUL, value */
    struct parse_state {
        struct http_request request;
        struct slice target;
        size_t head_bytes, line_bytes;
        uint8_t previous; /* byte of the head or the framing */
        bool has_bare_lf, in_body;
        unsigned hosts, lengths, encodings;
        uint64_t content_bytes, framing_bytes;
    } now;
    /* During http_parser_body: */
    const uint8_t *unchecked;
    struct buf *content;
};

struct slice http_field_find(struct slice fields, const char *name)
{
    struct slice wanted = slice_str(name);
    while (fields.n > 0) {
        fields = slice_from(fields, 1);
        struct slice found = split_next(&fields, 0);
        struct slice value = slice_first(fields, slice_find(fields, 0));
        if (slice_ieq(found, wanted))
            return slice_trim(value);
        fields = slice_from(fields, value.n);
    }
    return SLICE_LITERAL("");
}

struct slice http_cookie_find(struct slice cookies, const char *name)
{
    while (cookies.n) {
        struct slice value = split_next(&cookies, ';');
        if (slice_eq(slice_trim(split_next(&value, '=')), slice_str(name)))
            return slice_trim(value);
    }
    return (struct slice){0};
}

/* False for a control character, and for a CR without its LF. */
static bool byte_is_allowed(uint8_t previous, uint8_t c)
{
    if (previous == '\r')
        return c == '\n';
    return (c >= ' ' && c != 127) || c == '\t' || c == '\r' || c == '\n';
}

/* Checks the bytes between two pieces of content. */
static bool framing_check(struct http_parser *p, const uint8_t *end)
{
    for (; p->unchecked < end; p->unchecked++) {
        uint8_t c = *p->unchecked;
        if (!byte_is_allowed(p->now.previous, c) || (c == '\n' && p->now.previous != '\r'))
            return false;
        if (++p->now.framing_bytes > HTTP_HEAD_MAX + FRAMING_PER_BYTE * p->now.content_bytes)
            return false;
        p->now.previous = c;
    }
    return true;
}

/* ---- llhttp's callbacks ---- */

static int on_url(llhttp_t *llhttp, const char *at, size_t n)
{
    struct http_parser *p = llhttp->data;
    p->now.target = slice_make(at, n);
    return 0;
}

static int on_header_field(llhttp_t *llhttp, const char *at, size_t n)
{
    struct http_parser *p = llhttp->data;
    struct slice name = slice_make(at, n);
    if (p->now.in_body) /* trailers are ignored */
        return 0;
    if (slice_find(name, ' ') < n)
        return -1;
    p->now.hosts += slice_ieq(name, SLICE_LITERAL("Host"));
    p->now.lengths += slice_ieq(name, SLICE_LITERAL("Content-Length"));
    p->now.encodings += slice_ieq(name, SLICE_LITERAL("Transfer-Encoding"));
    buf_append_byte(&p->fields, 0);
    buf_append_slice(&p->fields, name);
    buf_append_byte(&p->fields, 0);
    return 0;
}

static int on_header_value(llhttp_t *llhttp, const char *at, size_t n)
{
    struct http_parser *p = llhttp->data;
    if (!p->now.in_body)
        buf_append(&p->fields, at, n);
    return 0;
}

static int on_headers_complete(llhttp_t *llhttp)
{
    struct http_parser *p = llhttp->data;
    struct http_request *r = &p->now.request;
    llhttp->upgrade = 0; /* offers to change the protocol are ignored (RFC 9110 7.8) */
    r->is_head = llhttp->method == HTTP_HEAD;
    r->method = r->is_head ? "GET" : llhttp_method_name((llhttp_method_t)llhttp->method);
    r->is_http_1_1 = llhttp->http_minor == 1;
    r->keep_alive = llhttp_should_keep_alive(llhttp) && !p->now.has_bare_lf;
    r->is_chunked = llhttp->flags & F_CHUNKED;
    r->has_length = llhttp->flags & F_CONTENT_LENGTH;
    r->length = llhttp->content_length;
    p->now.in_body = true;
    return 0;
}

static int on_body(llhttp_t *llhttp, const char *at, size_t n)
{
    struct http_parser *p = llhttp->data;
    if (!framing_check(p, (const uint8_t *)at))
        return -1;
    p->unchecked += n;
    p->now.content_bytes += n;
    buf_append(p->content, at, n);
    return 0;
}

static int on_message_complete(llhttp_t *)
{
    return HPE_PAUSED;
}

static const llhttp_settings_t settings = {.on_url = on_url,
                                           .on_header_field = on_header_field,
                                           .on_header_value = on_header_value,
                                           .on_headers_complete = on_headers_complete,
                                           .on_body = on_body,
                                           .on_message_complete = on_message_complete};

/* ---- the head ---- */

/* llhttp also takes HTTP/0.9, HTTP/2.0, RTSP and ICE. Returns 0 or a status code. */
static int version_check(struct slice head)
{
    struct slice line = slice_first(head, slice_find(head, '\r'));
    struct slice version = slice_from(line, line.n > 9 ? line.n - 9 : line.n);
    if (version.n == 0 || memcmp(version.p, " HTTP/", 6) != 0)
        return 400;
    if (version.p[6] != '1' || version.p[7] != '.')
        return 505;
    return version.p[8] == '0' || version.p[8] == '1' ? 0 : 400;
}

/* For a method that llhttp does not know. */
static int method_refusal(struct slice head)
{
    size_t n = slice_span_visible(head, "\"(),/:;<=>?@[\\]{}");
    return n > 0 && n < head.n && head.p[n] == ' ' ? 405 : 400;
}

/* RFC 9112 3.2: origin form or absolute form. */
static bool target_split(struct slice target, struct http_request *r)
{
    if (!slice_is_visible(target, ""))
        return false;
    if (slice_istarts(target, SLICE_LITERAL("http://")) || slice_istarts(target, SLICE_LITERAL("https://"))) {
        target = slice_from(target, slice_find(target, '/') + 2);
        target = slice_from(target, slice_find(target, '/'));
        if (target.n == 0)
            target = SLICE_LITERAL("/");
    }
    r->path = slice_first(target, slice_find(target, '?'));
    r->query = slice_from(target, r->path.n + 1);
    return target.n > 0 && target.p[0] == '/';
}

/* RFC 9112 6.3. */
static bool framing_is_unambiguous(const struct parse_state *s)
{
    const struct http_request *r = &s->request;
    if (s->lengths + s->encodings > 1 || r->has_length != (s->lengths == 1) || r->is_chunked != (s->encodings == 1))
        return false;
    if (r->is_chunked &&
        (!r->is_http_1_1 || !slice_ieq(http_field_find(r->fields, "Transfer-Encoding"), SLICE_LITERAL("chunked"))))
        return false;
    bool has_body = r->is_chunked || r->length > 0;
    return !has_body || (!s->has_bare_lf && !http_request_is(r, "GET"));
}

static int head_parse(struct http_parser *p)
{
    struct http_request *r = &p->now.request;
    struct slice head = buf_slice(&p->head);
    int status = version_check(head);
    if (status)
        return status;
    llhttp_errno_t error = llhttp_execute(&p->llhttp, (const char *)head.p, head.n);
    if (error == HPE_INVALID_METHOD)
        return method_refusal(head);
    if ((error != HPE_OK && error != HPE_PAUSED) || !p->now.in_body)
        return 400;
    r->fields = buf_slice(&p->fields);
    r->host = http_field_find(r->fields, "Host");
    r->expects_continue =
        r->is_http_1_1 && slice_ieq(http_field_find(r->fields, "Expect"), SLICE_LITERAL("100-continue"));
    if (p->now.hosts > 1 || (r->is_http_1_1 && p->now.hosts == 0))
        return 400;
    return target_split(p->now.target, r) && framing_is_unambiguous(&p->now) ? HTTP_PARSE_DONE : 400;
}

static int head_byte(struct http_parser *p, uint8_t c)
{
    struct parse_state *s = &p->now;
    uint8_t previous = s->previous;
    s->previous = c;
    if (++s->head_bytes > HTTP_HEAD_MAX)
        return 431;
    if (!byte_is_allowed(previous, c))
        return 400;
    if (c == '\r')
        return HTTP_PARSE_MORE;
    if (c != '\n') {
        if (s->line_bytes++ == 0 && (c == ' ' || c == '\t' || c == ':')) /* line folding, or a field without a name */
            return 400;
        buf_append_byte(&p->head, c);
        return HTTP_PARSE_MORE;
    }
    if (buf_len(&p->head) == 0) /* RFC 9112 2.2: empty lines before a request */
        return HTTP_PARSE_MORE;
    if (previous != '\r' && !p->accepts_bare_lf)
        return 400;
    s->has_bare_lf |= previous != '\r';
    buf_append_str(&p->head, "\r\n");
    if (s->line_bytes == 0)
        return head_parse(p);
    s->line_bytes = 0;
    return HTTP_PARSE_MORE;
}

int http_parser_head(struct http_parser *p, struct slice in, size_t *used_r)
{
    int result = HTTP_PARSE_MORE;
    size_t used = 0;
    while (result == HTTP_PARSE_MORE && used < in.n)
        result = head_byte(p, in.p[used++]);
    *used_r = used;
    return result;
}

int http_parser_body(struct http_parser *p, struct slice in, size_t *used_r, struct buf *content)
{
    p->unchecked = in.p;
    p->content = content;
    *used_r = in.n;
    llhttp_errno_t error = llhttp_execute(&p->llhttp, (const char *)in.p, in.n);
    if (error == HPE_PAUSED)
        *used_r = (size_t)((const uint8_t *)llhttp_get_error_pos(&p->llhttp) - in.p);
    else if (error != HPE_OK)
        return 400;
    if (!framing_check(p, in.p + *used_r))
        return 400;
    return error == HPE_PAUSED ? HTTP_PARSE_DONE : HTTP_PARSE_MORE;
}

const struct http_request *http_parser_request(const struct http_parser *p)
{
    return &p->now.request;
}

void http_parser_reset(struct http_parser *p)
{
    buf_wipe(&p->head);
    buf_wipe(&p->fields);
    p->now = (struct parse_state){0};
    llhttp_init(&p->llhttp, HTTP_REQUEST, &settings);
    p->llhttp.data = p;
}

struct http_parser *http_parser_new(bool accepts_bare_lf)
{
    struct http_parser *p = mem_zalloc(sizeof *p);
    p->accepts_bare_lf = accepts_bare_lf;
    http_parser_reset(p);
    return p;
}

void http_parser_free(struct http_parser **p)
{
    if (*p)
        http_parser_reset(*p);
    mem_free(PTR_TAKE(*p));
}

bool http_accepts_gzip(struct slice value)
{
    while (value.n) {
        struct slice item = split_next(&value, ',');
        size_t semicolon = slice_find(item, ';');
        if (!slice_ieq(slice_trim(slice_first(item, semicolon)), SLICE_LITERAL("gzip")))
            continue;
        for (size_t i = semicolon; i < item.n; i++)
            if (item.p[i] >= '1' && item.p[i] <= '9')
                return true;
        return semicolon == item.n;
    }
    return false;
}
