/* Shared by server.c (the session's side of a request) and call.c (the handler's side). */
#ifndef NODE_HTTP_INTERNAL_H
#define NODE_HTTP_INTERNAL_H

#include "node/http/assets.h"
#include "node/http/server.h"
#include "node/listener/limit.h"
#include "node/runtime/budget.h"

#include <pthread.h>

struct http_server {
    struct task_queue *main;
    const struct http_mount *mounts;
    unsigned mount_n;
    struct http_assets *assets;
    struct budget *bodies;
    struct conn_counts *calls_by_address;
    _Atomic unsigned call_n;
    /* The main thread's: */
    struct list calls; /* exchanges that a handler has */
    bool stopped;
};

/* What the handler has produced and the session has not taken yet. */
struct exchange_output {
    int status; /* not 0: the response begins */
    char *content_type;
    struct buf fields, data;
    bool is_stream, is_complete;
    bool is_revoked; /* the budget has taken the body's memory back */
};

/* One request on its way from a session to a handler, and its response on the way back. The session, the handler and each posted
 * task hold a reference, so either side may end first. Neither waits for the other. */
struct exchange {
    struct http_call call; /* first; the main thread's once it is dispatched */
    _Atomic unsigned references;
    struct http_server *server;
    const struct http_mount *mount;
    uint64_t client; /* client_number */
    struct buf head; /* what path, query and fields point into */
    struct slice fields;
    struct buf body;
    struct budget_claim claim;
    bool has_claim;

    /* The session's thread: */
    struct mounts_handler *handler; /* NULL once the session has let go */
    bool is_dispatched;
    struct task deliver;

    /* The main thread: */
    struct task dispatch, abandon;
    struct list link;
    struct buf response_fields;
    bool is_streaming, has_ended;

    pthread_mutex_t lock;    /* for the rest; never held while the budget is called */
    struct task_queue *home; /* the session's; NULL once it has let go */
    bool is_posted;          /* `deliver` is in that queue */
    struct exchange_output output;
};

void exchange_ref(struct exchange *x);
void exchange_unref(struct exchange *x);
/* With the lock held: has the session look at the output. False if it has let go. */
bool exchange_notify(struct exchange *x);
/* Wipes the body and gives its memory back to the budget. */
void exchange_body_release(struct exchange *x);

/* call.c. On the session's thread: posts the complete request to the main loop. Returns 0, or the status with which to refuse. */
int exchange_dispatch(struct exchange *x);
/* The same thread: tells the handler that nobody waits for its response. */
void exchange_abandon(struct exchange *x);

#endif
