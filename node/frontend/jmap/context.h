/* An HTTP request as a coroutine, with its login, its view and its budgets. JMAP shares this with WebDAV (node/frontend/dav). */
#ifndef NODE_JMAP_CONTEXT_H
#define NODE_JMAP_CONTEXT_H

#include "node/identity/auth/admission.h"
#include "node/frontend/jmap/jmap.h"
#include "node/frontend/jmap/method.h"

struct jmap_context;

/* What differs between the protocols. */
struct jmap_frontend {
    const char *protocol; /* as in login_protocols */
    uint32_t format;      /* the first data format that has it */
    const char *unfinalized_text, *turned_off_text;
    struct lanes *views; /* one lane, which bounds its open views; NULL: the server's */
    bool (*is_browser)(const struct http_call *http);
    void (*refuse)(struct jmap_context *x, int status, const char *detail); /* ends the HTTP call */
};

/* One HTTP request, from its arrival until its coroutine returns. On the connection's worker. */
struct jmap_context {
    struct jmap_call call; /* endpoints other than the API use it for its error and its arena */
    struct jmap_server *server;
    const struct jmap_frontend *frontend; /* NULL without a client */
    struct http_call *http;               /* NULL once the response has ended */
    struct session *session;              /* NULL only if client.gone, or while the request waits for its client */
    char session_id[24];
    struct worker_backend *worker;
    struct backend_client client;
    struct credential credential; /* as session_credential_admit takes it */
    char address[320];
    uint64_t request_sum; /* of an API request's text, for its crash fingerprint */

    struct coroutine *coroutine;
    void (*serve)(struct jmap_context *x);
    bool is_running, is_woken, waits_for_client;
    int64_t turn_ends_us;

    struct store_view *view;
    struct ticket view_ticket;
    int64_t view_opened_ms;
    unsigned capabilities; /* of `using`: bit i is enum jmap_capability i */
    uint64_t account, from_account;
    bool needs_index;
    uint64_t acknowledged_modseq; /* jmap_acknowledges */
    Merlion__Guard guard; /* the state that the call has read first, or that its writes led to; account 0: none */

    const struct read_hint *hint; /* jmap_reads_begin */
    struct {                      /* the last small piece of a body that was read (blob.c) */
        struct body_hash hash;
        uint64_t at;
        struct bytes *bytes;
    } piece;
    size_t unwrapped_bytes; /* reserved for the content of wrappers (unwrap.c) */

    struct backend_memory *memory;
    size_t memory_left; /* taken from the budget, and not yet reserved */
    bool is_revoked;    /* the budget wants its memory back */
};

static inline struct jmap_context *jmap_context_of(const struct jmap_call *c)
{
    return (struct jmap_context *)(uintptr_t)c;
}

/* ---- context.c ---- */

/* Runs `serve` as a coroutine. It must end the HTTP call, or take it over, and set x->http to NULL. */
void jmap_context_start(struct jmap_server *server, const struct jmap_frontend *frontend, struct http_call *http,
                        void (*serve)(struct jmap_context *x));
/* The same without a client. The session stands in for a connection: if `serve` sets its `closed`, its host's `released` follows. */
void jmap_context_start_unattended(struct jmap_server *server, struct session *session,
                                   void (*serve)(struct jmap_context *x));
/* Continues a coroutine that has called coroutine_suspend instead of jmap_wait. */
void jmap_resume(void *context);
bool jmap_is_abandoned(const struct jmap_context *x);
void jmap_sleep(struct jmap_context *x, uint64_t ms);
/* A read barrier. False: the cluster is unavailable. */
bool jmap_sync(struct jmap_context *x);
/* After a method: waits until what its result acknowledges is in enough zones, or fails the call. writes: JMAP_WRITES. */
void jmap_result_confirm(struct jmap_context *x, bool writes);
/* Wait for the next piece of the request body (http_call_read), or for room in the response. False: the response must be aborted. */
bool jmap_piece_wait(struct jmap_context *x);
bool jmap_room_wait(struct jmap_context *x);

/* ---- view.c ---- */

/* Replaces the view, if there is one. With needs_index it waits for that, and may fail the call; there is a view all the same. */
bool jmap_view_renew(struct jmap_context *x);
void jmap_view_close(struct jmap_context *x);
/* jmap_yield, which also replaces a view that has been open for long. */
bool jmap_next_record(struct jmap_call *c);

/* ---- reply.c ---- */

void jmap_reply_abort(struct jmap_context *x);
/* Passes the request body to `take` in pieces. Returns 0, ERR_TOOBIG if it has more than `max` bytes, or ERR_CANCELED if the client
 * is gone or `take` returned false. */
int jmap_request_read(struct jmap_context *x, uint64_t max, bool (*take)(void *arg, struct slice piece), void *arg);

/* ---- authenticate.c. False: the HTTP call has ended ---- */

/* Includes the request's read barrier. */
bool jmap_authenticate(struct jmap_context *x);
/* After a request body that took its time: another barrier, and the credential may have ended meanwhile. */
bool jmap_authenticate_again(struct jmap_context *x);

#endif
