/* An HTTP request of a mail user as a coroutine, with its login, its view and its budgets of CPU time and memory. JMAP and WebDAV
 * are built on it. On the connection's worker.
 *
 * A function that returns false has failed the request (request_frontend.fail), unless it says otherwise. */
#ifndef NODE_REQUEST_REQUEST_H
#define NODE_REQUEST_REQUEST_H

#include "node/core/runtime/frame.h"
#include "node/core/runtime/worker_backend.h"
#include "node/frontend/http/call.h"
#include "node/identity/auth/admission.h"
#include "protocol/session.h"

#define READ_ONLY_REFUSAL "this server has no contact with its cluster, and is read-only; try again later"

struct user_request;

/* What differs between the protocols. Any thread. */
struct request_frontend {
    const char *protocol; /* as in login_protocols */
    const char *turned_off_text;
    const char *stream_path; /* optional: a request for it stays open for hours */
    struct lanes *views;     /* one lane, which bounds the views that requests keep open */
    _Atomic(const struct session_limits *) limits;

    bool (*is_browser)(const struct http_call *http);
    void (*refuse)(struct user_request *q, int status, const char *detail); /* ends the HTTP call */
    /* Records a failure, unless there is one. err: ERR_UNAVAILABLE, ERR_TOOBIG (CPU time), or ERR_TIMEOUT (a write whose outcome is
     * unknown). The text is static. */
    void (*fail)(struct user_request *q, int err, const char *text);
    bool (*has_failed)(const struct user_request *q);
    void (*view_renewed)(struct user_request *q); /* optional; it may wait, and close and open the view */
    void (*free)(struct user_request *q);
};

/* One request, from its arrival until its coroutine returns. Embedded in the protocol's state, and zero at first. */
struct user_request {
    struct frame frame;
    const struct request_frontend *frontend;
    void (*serve)(struct user_request *q);
    struct http_call *http;  /* NULL once the response has ended */
    struct session *session; /* NULL only if client.gone, or while the request waits for its client */
    char session_id[24];
    struct worker_backend *worker;
    struct backend_client client;
    struct credential credential; /* as session_credential_admit takes it */
    char address[320];
    bool waits_for_client;

    struct store_view *view; /* unlike frame.view, it stays open during waits */
    struct ticket view_ticket;
    int64_t view_opened_ms;

    struct backend_memory *memory;
    size_t memory_left; /* taken from the budget, and not yet reserved */
    bool is_revoked;    /* the budget wants its memory back */
};

/* ---- request.c ---- */

/* Runs `serve` as a coroutine. It must end the HTTP call, or take it over, and set q->http to NULL. */
void request_start(struct user_request *q, const struct request_frontend *frontend, struct http_call *http,
                   void (*serve)(struct user_request *q));
/* The same without a client. The session stands in for a connection: if `serve` sets its `closed`, its host's `released` follows. */
void request_start_unattended(struct user_request *q, const struct request_frontend *frontend, struct session *session,
                              void (*serve)(struct user_request *q));
bool request_is_abandoned(const struct user_request *q);
/* Passes the request body to `take` in pieces. Returns 0, ERR_TOOBIG if it has more than `max` bytes, or ERR_CANCELED if the client
 * is gone or `take` returned false. */
int request_body_read(struct user_request *q, uint64_t max, bool (*take)(void *arg, struct slice piece), void *arg);
/* Waits for room in the response. False: the response must be aborted. */
bool request_room_wait(struct user_request *q);

/* Call this in every loop whose length a client or an account controls, also in the callback of a store_*_each. It is cheap, and
 * waits once the request has run for a millisecond. It fails if the client is gone or the request has used up its CPU time. */
bool request_yield(struct user_request *q);
/* Runs work(arg) on the compute pool until it returns false, and waits. Each call should take less than 10 ms. It may use the view
 * and the arena, but none of the functions in this header, and no read that yields (store_email_yield_set). Fails as request_yield does. */
bool request_compute(struct user_request *q, bool (*work)(void *arg), void *arg);
/* Counts memory against the account's budget until the request ends. */
bool request_reserve(struct user_request *q, size_t bytes);

/* ---- view.c ---- */

void request_view_open(struct user_request *q);
void request_view_close(struct user_request *q);
/* Replaces the view, if there is one. There is a view afterwards, even if the request has failed. */
bool request_view_renew(struct user_request *q);
/* request_yield, which also replaces a view that has been open for long. */
bool request_next_record(struct user_request *q);
/* Commits a command as the user, and then acts as request_write_end. The command may point into the view, and its audit record is
 * made in the arena. A request that has failed writes nothing: ERR_CANCELED. */
int request_propose(struct user_request *q, struct arena *a, const Merlion__Command *command);
/* After a write, during which the view must be closed: renews the view, and returns the status. If the cluster is unavailable or the
 * outcome is unknown, it fails the request. */
int request_write_end(struct user_request *q, int status);

/* ---- authenticate.c ---- */

/* Includes the request's read barrier. False: the HTTP call has ended. */
bool request_authenticate(struct user_request *q);
/* The same after a request body that took its time: the credential may have ended meanwhile. */
bool request_authenticate_again(struct user_request *q);
/* May this login send mail? That follows the user's submission switch and the scope of an app password. The rules for senders,
 * recipients and rates are those of backend_delivery.h. */
bool request_may_send(const struct user_request *q);
/* Adds what the request was given to the access record (node/identity/auth/access_record.h). Without a login, it has used a link. */
struct access_event;
void request_record(const struct user_request *q, struct access_event *e);

#endif
