/* The answer to one GET or POST (RFC 9112): status, fields and body, whatever way its length is told. Pure. */
#ifndef PROTOCOL_HTTP_HTTP_ANSWER_H
#define PROTOCOL_HTTP_HTTP_ANSWER_H

#include "base/buf.h"

enum { HTTP_ANSWER_HEAD_MAX = 16 * 1024 /* octets of all lines that are not the body */ };

/* All zero but body_max and keeps_fields at first. */
struct http_answer {
    size_t body_max;   /* a longer body is wrong */
    bool keeps_fields; /* for http_answer_field */
    int status;
    struct buf fields, body; /* the caller's to close */
    enum http_answer_state {
        HTTP_ANSWER_STATUS,
        HTTP_ANSWER_FIELDS,
        HTTP_ANSWER_CHUNK, /* its length */
        HTTP_ANSWER_DATA,  /* of a chunk, or all there is */
        HTTP_ANSWER_DATA_END,
        HTTP_ANSWER_TRAILER,
        HTTP_ANSWER_REST, /* until the connection ends */
        HTTP_ANSWER_WHOLE,
        HTTP_ANSWER_WRONG,
    } state;
    bool chunked, has_length;
    uint64_t left; /* of DATA */
    size_t lines;  /* octets */
};

/* Returns how much was consumed; the rest is to be given again with more. Until WHOLE or WRONG. */
size_t http_answer_feed(struct http_answer *a, struct slice in);
/* The server has closed the connection. */
void http_answer_end(struct http_answer *a);
/* The first header field of that name; empty: there is none. */
struct slice http_answer_field(const struct http_answer *a, const char *name);

#endif
