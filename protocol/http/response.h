/* The text of HTTP/1.1 responses (RFC 9112) and of server-sent events. Pure. */
#ifndef PROTOCOL_HTTP_RESPONSE_H
#define PROTOCOL_HTTP_RESPONSE_H

#include "base/buf.h"

#define HTTP_TEXT_PLAIN "text/plain; charset=utf-8"

struct http_response {
    int status;
    const char *content_type; /* NULL: none */
    struct slice fields;      /* further header fields, each with its CRLF */
};

/* The reason phrase of a status code. */
const char *http_reason(int status);
/* Appends the status line and the header fields, without framing and the empty line. Adds X-Content-Type-Options and, unless
 * the response has its own Cache-Control, "no-store". */
void http_response_format(struct buf *out, const struct http_response *r);
/* Appends a header field. Control characters in the value become spaces. */
void http_field_format(struct buf *out, const char *name, struct slice value);
/* Appends a server-sent event. Each line of `data` becomes a data field. event may be NULL. */
void http_event_format(struct buf *out, const char *event, struct slice data);

#endif
