/* Shared by server.c (the session's side of a request), call.c (the handler's side) and exchange.c (what they share). */
#ifndef NODE_HTTP_INTERNAL_H
#define NODE_HTTP_INTERNAL_H

#include "node/frontend/http/assets.h"
#include "node/frontend/http/server.h"
#include "node/frontend/listener/limit.h"
#include "node/core/runtime/budget.h"

#include <pthread.h>

struct http_server {
    struct task_queue *main;
    const struct http_mount *mounts;
    unsigned mount_n;
    struct http_assets *assets;
    struct budget *memory;
    struct conn_counts *calls_by_address, *calls_by_account;
    _Atomic unsigned call_n;
    _Atomic bool stopped;
    struct list calls; /* the main thread's: exchanges of the mounts that run there */
};

enum exchange_framing { EXCHANGE_WHOLE, EXCHANGE_STREAM, EXCHANGE_DOWNLOAD };

/* What the handler has produced or asked for, and the session has not taken yet. */
struct exchange_output {
    int status; /* not 0: the response begins */
    enum exchange_framing framing;
    uint64_t length; /* of a download */
    char *content_type;
    struct buf fields, data;
    size_t read_bytes; /* not 0: the handler waits for this much of the body */
    bool wants_room;   /* the handler waits until it may write more */
    bool is_complete, is_aborted;
    bool is_revoked; /* the budget has taken memory back */
};

struct exchange_claim {
    struct budget_claim claim;
    struct exchange *exchange; /* NULL: it has not joined the budget */
    uint64_t holder;
};

/* One request on its way from a session to a handler, and its response on the way back. The session, the handler and each posted
 * task hold a reference, so either side may end first. Neither waits for the other. They talk only through posted tasks, even on
 * one thread, so neither is ever called from within the other. */
struct exchange {
    struct http_call call; /* first; the handler's once it is dispatched */
    _Atomic unsigned references;
    struct http_server *server;
    const struct http_mount *mount;
    struct task_queue *handler_queue;
    uint64_t client; /* client_number */
    struct buf head; /* what path, query and fields point into */
    struct slice fields;

    /* The session's until it posts `dispatch` or `resume`, and again from the handler's next read. Freed with the exchange. */
    struct buf body;
    struct exchange_claim body_claim;
    bool has_more_body;

    /* The session's thread: */
    struct mounts_handler *handler; /* NULL once the session has let go */
    bool is_dispatched;
    struct task deliver;

    /* The handler's thread: */
    struct task dispatch, resume, abandon;
    struct list link;
    struct buf response_fields;
    struct exchange_claim reservation;
    http_step *step; /* pending */
    bool is_streaming, is_uncounted, has_ended;

    pthread_mutex_t lock;    /* for the rest; never held while the budget is called */
    uint64_t account;        /* 0: not admitted. Written by the handler only */
    struct task_queue *home; /* the session's; NULL once it has let go */
    bool is_posted;          /* `deliver` is in that queue */
    struct exchange_output output;
};

/* server.c. NULL: no mount of these surfaces takes the request. */
const struct http_mount *http_mount_find(const struct http_server *server, unsigned surfaces,
                                         const struct http_request *r);
/* reverse_proxy.c */
struct http_handler *reverse_proxy_handler_new(struct http_server *server, unsigned surfaces);

/* ---- exchange.c: any thread ---- */

void exchange_ref(struct exchange *x);
void exchange_unref(struct exchange *x);
/* With the lock held: has the session look at the output. False if it has let go. */
bool exchange_notify(struct exchange *x);
void exchange_output_close(struct exchange_output *o);

/* Gives back what the claim holds, and starts it again for the call's account, or for its address if it has none. */
void exchange_claim_restart(struct exchange *x, struct exchange_claim *c);
/* Whether the claim could take so much more now. Returns as http_call_reserve does. */
int exchange_claim_check(const struct exchange_claim *c, uint64_t bytes);
int exchange_claim_take(struct exchange_claim *c, uint64_t bytes);

/* ---- call.c: on the session's thread ---- */

/* Posts the request to its handler. Returns 0, or the status with which to refuse. */
int exchange_dispatch(struct exchange *x);
/* Once for each read or wait of the handler: runs its pending step. */
void exchange_resume(struct exchange *x);
/* Tells the handler that nobody waits for its response. */
void exchange_abandon(struct exchange *x);

#endif
