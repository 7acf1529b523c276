#include "protocol/http/response.h"

static const struct {
    int status;
    const char *reason;
} reasons[] = {
    {200, "OK"},
    {201, "Created"},
    {202, "Accepted"},
    {204, "No Content"},
    {206, "Partial Content"},
    {207, "Multi-Status"},
    {301, "Moved Permanently"},
    {302, "Found"},
    {303, "See Other"},
    {304, "Not Modified"},
    {307, "Temporary Redirect"},
    {400, "Bad Request"},
    {401, "Unauthorized"},
    {403, "Forbidden"},
    {404, "Not Found"},
    {405, "Method Not Allowed"},
    {406, "Not Acceptable"},
    {408, "Request Timeout"},
    {409, "Conflict"},
    {410, "Gone"},
    {411, "Length Required"},
    {412, "Precondition Failed"},
    {413, "Content Too Large"},
    {415, "Unsupported Media Type"},
    {416, "Range Not Satisfiable"},
    {421, "Misdirected Request"},
    {422, "Unprocessable Content"},
    {424, "Failed Dependency"},
    {429, "Too Many Requests"},
    {431, "Request Header Fields Too Large"},
    {500, "Internal Server Error"},
    {501, "Not Implemented"},
    {502, "Bad Gateway"},
    {503, "Service Unavailable"},
    {504, "Gateway Timeout"},
    {505, "HTTP Version Not Supported"},
    {507, "Insufficient Storage"},
};

const char *http_reason(int status)
{
    for (size_t i = 0; i < sizeof reasons / sizeof reasons[0]; i++)
        if (reasons[i].status == status)
            return reasons[i].reason;
    return "Status";
}

static bool has_cache_control(struct slice fields)
{
    for (; fields.n > 0; fields = slice_from(fields, slice_find(fields, '\n') + 1))
        if (slice_istarts(fields, SLICE_LITERAL("Cache-Control:")))
            return true;
    return false;
}

void http_response_format(struct buf *out, const struct http_response *r)
{
    buf_printf(out, "HTTP/1.1 %d %s\r\n", r->status, http_reason(r->status));
    if (r->content_type)
        http_field_format(out, "Content-Type", slice_str(r->content_type));
    if (!has_cache_control(r->fields))
        buf_append_str(out, "Cache-Control: no-store\r\n");
    buf_append_str(out, "X-Content-Type-Options: nosniff\r\n");
    buf_append_slice(out, r->fields);
}

void http_field_format(struct buf *out, const char *name, struct slice value)
{
    buf_printf(out, "%s: ", name);
    for (size_t i = 0; i < value.n; i++)
        buf_append_byte(out, value.p[i] < ' ' || value.p[i] == 127 ? ' ' : value.p[i]);
    buf_append_str(out, "\r\n");
}

void http_event_format(struct buf *out, const char *event, struct slice data)
{
    if (event)
        buf_printf(out, "event: %s\n", event);
    for (bool more = true; more;) {
        size_t n = slice_cspan(data, "\r\n");
        buf_append_str(out, "data: ");
        buf_append_slice(out, slice_first(data, n));
        buf_append_byte(out, '\n');
        more = n < data.n;
        data = slice_from(data, n + (n + 1 < data.n && data.p[n] == '\r' && data.p[n + 1] == '\n' ? 2 : 1));
    }
    buf_append_byte(out, '\n');
}
