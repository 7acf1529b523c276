/* The link to paired clusters: remote procedure calls and byte streams, over mutually authenticated TLS on the peer port.
 * The link proves only which cluster is calling. Every handler must check what that cluster may do, and distrust its input. */
#ifndef NODE_PAIRING_LINK_H
#define NODE_PAIRING_LINK_H

#include "base/auto.h"
#include "io/loop.h"
#include "io/stream.h"
#include "node/pairing/job.h"

enum { PAIR_PAYLOAD_MAX = 16 << 20, PAIR_METHOD_MAX = 31, PAIR_TIMEOUT_MS = 10000 };

/* ---- calls ---- */

#define MOVE_METHOD_CHECK "move.check" /* node/pairing/move/check.h; the poll uses it too */

/* A call reaches a handler at most once. It cannot be canceled, so it and its request must stay until it has ended. */
struct pair_call {
    uint64_t cluster;
    const char *method;
    struct slice request;
    bool to_leader;      /* otherwise any node that is in touch with its leader */
    unsigned timeout_ms; /* 0: PAIR_TIMEOUT_MS */

    /* If `answered`, the handler's result. Otherwise ERR_TIMEOUT: the outcome is unknown; or, and then no handler ran:
     * ERR_UNAVAILABLE (at once if the cluster is known to be down or too old), ERR_DENIED (not paired), ERR_VERSION (no such
     * method), ERR_TOOBIG, ERR_CANCELED. */
    int status;
    bool answered;
    struct buf reply; /* also with an error of the handler; the caller closes it */
    struct err_detail why;

    struct task task; /* for pair_call_start: the caller sets task.run, which runs on `home` at the end */
    struct task_queue *home;
};
static inline void pair_call_close(struct pair_call *call)
{
    buf_close(&call->reply);
}
/* Any thread. */
void pair_call_start(struct services *s, struct pair_call *call);
/* The same as a step. Returns call->status. */
int pair_job_call(struct frame *job, struct pair_call *call);

struct pair_request {
    struct services *services;
    struct frame *job;    /* the handler's own */
    void *arg;            /* of pair_method_add */
    uint64_t cluster;     /* the caller */
    struct slice payload; /* valid until the handler returns */
    struct buf reply;
    struct err_detail why; /* sent with an error */
};
/* Runs as a job on the main loop. There is no read barrier before it. Returns 0 or an error. */
typedef int pair_handler(struct pair_request *r);
/* Main thread, during start-up, after pairing_new. The name is not copied. */
void pair_method_add(struct services *s, const char *method, pair_handler *handler, void *arg);

/* ---- streams ----
 * Both callbacks get a stream whose handshake is complete. They own it, and call stream_events_set or stream_close before they
 * return. When the pairing is revoked, the stream fails with ERR_DENIED. */

/* `stream` is NULL after ERR_UNAVAILABLE or ERR_DENIED; `why` is valid during the call. */
typedef void pair_dial_done(void *arg, int status, struct stream *stream, const char *why);
struct pair_dial;
/* Connects to a node that serves clients, trying each in turn. On the thread of `loop`, which may be any.
 * `done` runs once, within PAIR_TIMEOUT_MS, never inside this call; the dial ends with it or with pair_dial_cancel. */
struct pair_dial *pair_dial_start(struct services *s, struct loop *loop, uint64_t cluster, const char *service,
                                  pair_dial_done *done, void *arg);
void pair_dial_cancel(struct pair_dial **dial);

/* Runs on the thread of services->workers[worker]. */
typedef void pair_stream_handler(void *arg, unsigned worker, uint64_t cluster, struct stream *stream);
/* Like pair_method_add. */
void pair_service_add(struct services *s, const char *service, pair_stream_handler *handler, void *arg);

#endif
