/* An HTTP request as its handler sees it, whichever listener it came through. Main thread.
 *
 * A handler ends each call exactly once, at once or later, with http_call_respond or http_call_stream_end; it must do so even if
 * the client is gone. The call and all that it points to are valid until then. */
#ifndef NODE_HTTP_CALL_H
#define NODE_HTTP_CALL_H

#include "base/slice.h"

/* Sets of routes. The configuration says which ones a port serves. */
enum http_surface {
    HTTP_SURFACE_OPERATOR = 1, /* health checks, metrics and the status page */
    HTTP_SURFACE_ACCOUNT = 2,  /* self-service, and the API with the role `user` */
    HTTP_SURFACE_ADMIN = 4,    /* the console, and the API with every role */
};

struct http_call {
    const char *method; /* upper case; a HEAD request appears as GET, and its response loses its body */
    struct slice path;  /* still percent-encoded, without the query */
    struct slice query; /* without the question mark */
    struct slice body;  /* complete; wiped when the call ends */
    char client[64];    /* the IP address, from the PROXY header if there is one */
    bool tls;
    unsigned surfaces; /* those that the port serves */
    bool gone;         /* the client has disconnected, the node is stopping, or a drain has ended the stream */
    /* The handler's to set. on_gone is called once, from the loop, when `gone` becomes true. */
    void (*on_gone)(struct http_call *call);
    void *owner;
};

/* The value of a request header field, by case-insensitive name; empty if there is none. */
struct slice http_call_header(const struct http_call *call, const char *name);
/* Adds a response header field, before the response begins. Control characters in the value become spaces. The server adds
 * framing, X-Content-Type-Options and, unless the handler does, "Cache-Control: no-store". */
void http_call_add_header(struct http_call *call, const char *name, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Copies the body and ends the call. content_type may be NULL if the body is empty. */
void http_call_respond(struct http_call *call, int status, const char *content_type, struct slice body);

/* A response of unknown length. */
void http_call_stream_begin(struct http_call *call, int status, const char *content_type);
/* False: the client is gone, or has been disconnected for reading too slowly. */
bool http_call_stream_write(struct http_call *call, struct slice data);
/* One server-sent event, in a stream of type text/event-stream. Returns as http_call_stream_write does. */
bool http_call_stream_event(struct http_call *call, const char *event, struct slice data);
void http_call_stream_end(struct http_call *call);

struct http_mount {
    const char *path;  /* exact, or a prefix if it ends with "*" */
    unsigned surfaces; /* served on ports that have one of these */
    size_t body_max;   /* larger request bodies get 413 before the handler is called */
    void (*handle)(void *arg, struct http_call *call);
    void *arg;
    /* NULL, or the limit for one request, in place of body_max. Called on any thread. Either way, a request with neither an
     * Authorization nor a Cookie field is limited to 64 KiB. */
    size_t (*body_max_of)(const char *method, struct slice path);
};

#endif
