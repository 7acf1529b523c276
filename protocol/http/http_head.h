/* The head of an HTTP/1.x request (RFC 9112), as far as GET, HEAD and POST with a short body need it. Pure. */
#ifndef PROTOCOL_HTTP_HTTP_HEAD_H
#define PROTOCOL_HTTP_HTTP_HEAD_H

#include "base/slice.h"

enum {
    HTTP_HEAD_MAX = 8192, /* octets, the empty line included */
    HTTP_HEAD_MORE = 0,
};

/* Slices point into the input. */
struct http_head {
    bool head, post;    /* HEAD, POST; else GET */
    bool keep;          /* the connection may live on after the answer; false unless the status is 200 */
    bool waits;         /* the client waits for 100 (Continue) before it sends the body */
    size_t body;        /* octets behind the head; POST alone has any */
    struct slice path;  /* without query */
    struct slice query; /* without its question mark */
    struct slice host;  /* as it came, with a port maybe; empty: none was said */
};

/* body_max: of a POST; 0: there is none here. Returns HTTP_HEAD_MORE when no head is complete yet, else the status to answer:
 * 200, or why not. *used_r: octets of the head; 0 for HTTP_HEAD_MORE and when it is too long (431). Empty lines before a request
 * are the caller's. */
int http_head_parse(struct slice in, size_t body_max, struct http_head *h_r, size_t *used_r);
/* What a status is called. */
const char *http_reason(int status);

#endif
