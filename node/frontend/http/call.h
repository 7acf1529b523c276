/* An HTTP request as its handler sees it, whichever listener it came through. A call belongs to its handler's thread: the main
 * thread, or the connection's if the mount says so.
 *
 *   handle() ──► http_call_admit ──► http_call_read... ──► http_call_respond
 *                                                     └──► begin ──► (write, wait)... ──► end or abort
 *
 * A handler ends each call exactly once, at once or later, with http_call_respond, http_call_stream_end or http_call_abort; it
 * must do so even if the client is gone. The call and all that it points to are valid until then. */
#ifndef NODE_HTTP_CALL_H
#define NODE_HTTP_CALL_H

#include "base/slice.h"
#include "base/task.h"

/* Sets of routes. The configuration says which ones a port serves. */
enum http_surface {
    HTTP_SURFACE_OPERATOR = 1, /* health checks, metrics and the status page */
    HTTP_SURFACE_ACCOUNT = 2,  /* self-service, and the API with the role `user` */
    HTTP_SURFACE_ADMIN = 4,    /* the console, and the API with every role */
    HTTP_SURFACE_MAIL = 8,     /* JMAP; never on the operator port */
    HTTP_SURFACE_WEBMAIL = 16, /* never together with HTTP_SURFACE_ADMIN, because it shows untrusted mail */
};

struct http_call {
    const char *method; /* upper case; a HEAD request appears as GET, and its response loses its body */
    struct slice path;  /* still percent-encoded, without the query */
    struct slice query; /* without the question mark */
    /* A body of at most 64 KiB is complete when the handler is called. A larger one is empty here until http_call_read. */
    struct slice body; /* wiped after the call has ended */
    bool has_more_body;
    struct task_queue *home; /* of the handler's thread */
    char client[64];         /* the IP address, from the PROXY header if there is one */
    bool tls;
    unsigned surfaces; /* those that the port serves */
    bool gone;         /* the client has disconnected, the node is stopping, or a drain has ended the stream */
    /* The handler's to set. on_gone is called once, from the loop, when `gone` becomes true, unless a step is pending. */
    void (*on_gone)(struct http_call *call);
    void *owner;
};

/* Continues a handler that has waited for its client; one may be pending. It is called once, unless the handler ends the call
 * first: from the loop, or at once if the call is already gone. If `gone` is true, the handler must end the call. */
typedef void http_step(struct http_call *call);

/* Counts the call, and the memory that it takes from now on, against an authenticated account (not 0). False: the account has too
 * many calls in progress, and the handler should respond with 429. For a call that is already admitted, this does nothing. */
bool http_call_admit(struct http_call *call, uint64_t account);
/* Charges memory that the handler will need until the call ends; once. Returns 0, ERR_BUSY if the account has used up its share,
 * or ERR_UNAVAILABLE if the node has too little. If a smaller holder needs the memory later, the call is gone. */
int http_call_reserve(struct http_call *call, size_t bytes);

/* ---- for handlers that run on the connection's worker ---- */

struct login_proof;
struct session;
/* NULL: the connection has already let go of the call. The session may be freed at any later turn of the loop, unless the handler
 * counts as one of its operations (session_op_begin). */
struct session *http_call_session(struct http_call *call);
/* HTTP_NOTE_BYTES that pass from one request of a connection to the next: zero at first, and wiped with the connection. Valid
 * until the handler returns to the loop. NULL: as for http_call_session. */
enum { HTTP_NOTE_BYTES = 64 };
void *http_call_note(struct http_call *call);
/* Until its next request, the connection is a session of that user (http_session_login). */
void http_call_login(struct http_call *call, const char *protocol, uint64_t account, const char *address,
                     const struct login_proof *proof);
/* The call no longer counts among those of the node, its address and its account. For an idle stream after http_call_login, which
 * the limits on connections bound instead. */
void http_call_uncount(struct http_call *call);

/* ---- the request and the response ---- */

/* While has_more_body, and before the response begins: replaces `body` with the next piece. Unless it is the last one, which may
 * be empty, it has at least `bytes` bytes (not 0; SIZE_MAX: all the rest) and less than 128 KiB more. The client is not read
 * between pieces. If the body is too large, too slow or over the budget, the server responds, and the call is gone. */
void http_call_read(struct http_call *call, size_t bytes, http_step *then);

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
/* A stream of exactly `length` bytes, so that every client can tell whether it is complete. It outlasts a drain. */
void http_call_download_begin(struct http_call *call, int status, const char *content_type, uint64_t length);
/* Copies the data. False: the client is gone. A handler that never waits loses a client that is 4 MiB behind. */
bool http_call_stream_write(struct http_call *call, struct slice data);
/* One server-sent event, in a stream of type text/event-stream. Returns as http_call_stream_write does. */
bool http_call_stream_event(struct http_call *call, const char *event, struct slice data);
/* Back-pressure: continues when the client has taken most of what has been written. */
void http_call_stream_wait(struct http_call *call, http_step *then);
void http_call_stream_end(struct http_call *call);
/* Ends the call as a failure: with 503 before the response has begun, and afterwards as http_stream_abort does. */
void http_call_abort(struct http_call *call);

struct http_mount {
    const char *path;  /* exact, or a prefix if it ends with "*" */
    unsigned surfaces; /* served on ports that have one of these */
    /* The handler runs on the connection's thread: a worker, or the main thread for the operator port. It must not block. At
     * shutdown the loop ends soon after `gone`, so whatever the handler waits for must be canceled before the workers stop. */
    bool on_worker;
    size_t body_max; /* larger request bodies get 413 */
    void (*handle)(void *arg, struct http_call *call);
    void *arg;
    /* NULL, or the limit for one request, in place of body_max. Called on any thread. Either way, a request with neither an
     * Authorization nor a Cookie field is limited to 64 KiB. */
    size_t (*body_max_of)(const char *method, struct slice path);
    const char *method; /* NULL: all */
};

#endif
