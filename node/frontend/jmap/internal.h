/* What the files of the JMAP core share. Methods need only method.h and blob.h. */
#ifndef NODE_JMAP_INTERNAL_H
#define NODE_JMAP_INTERNAL_H

#include "node/frontend/jmap/jmap.h"
#include "node/frontend/jmap/method.h"
#include "node/frontend/jmap/methods.h"
#include "protocol/jmap/request.h"

#define JMAP_PROTOCOL "jmap" /* as in login_protocols */
#define JMAP_SESSION_PATH "/.well-known/jmap"
#define JMAP_API_PATH "/jmap/api"
#define JMAP_UPLOAD_PATH "/jmap/upload/"
#define JMAP_DOWNLOAD_PATH "/jmap/download/"
#define JMAP_EVENTS_PATH "/jmap/events"

/* Any thread. */
struct jmap_server {
    struct request_frontend frontend;
    struct conn_counts *requests, *uploads; /* in progress, by user */
    struct push_sender *push;
    struct jmap_unwrapper *unwrapper;
    const char *resolvers, *ca_file; /* as in queue_config */
    struct counter **calls; /* for each row of jmap_methods, the last included: those that succeeded, and failed */
    struct counter *refused, *uploaded, *downloaded, *events, *sent;
    struct histogram *seconds;
    _Atomic uint64_t streams;
};

/* The state of one request. On the connection's worker. */
struct jmap_context {
    struct jmap_call call; /* first. Endpoints other than the API use it for its error and its arena */
    struct user_request request;
    struct jmap_server *server;
    uint64_t request_sum; /* of an API request's text, for its crash fingerprint */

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
};

static inline struct jmap_context *jmap_context_of(const struct jmap_call *c)
{
    return (struct jmap_context *)(uintptr_t)c;
}

static inline struct jmap_context *jmap_context_of_request(const struct user_request *q)
{
    return container_of((uintptr_t)q, struct jmap_context, request);
}

/* ---- context.c ---- */

/* For request_start. */
struct user_request *jmap_context_new(struct jmap_server *server);
/* Sets the members of a frontend that concern failures, and `free`. */
void jmap_frontend_complete(struct request_frontend *frontend);

/* ---- write.c ---- */

/* After a method: waits until what its result acknowledges is in enough zones, or fails the call. writes: JMAP_WRITES. */
void jmap_result_confirm(struct jmap_context *x, bool writes);

/* ---- view.c ---- */

/* For request_frontend.view_renewed: waits for the indexes that the call needs, or fails it. */
void jmap_indexes_await(struct user_request *q);
/* The account with that id, if the user has access to it; otherwise 0. */
uint64_t jmap_account_find(struct store_view *v, const char *id);
/* The ids of the user's own account and of those that share mailboxes with it, as an array of uint64_t. */
void jmap_accounts_list(struct store_view *v, uint64_t user, struct buf *out);

/* ---- reply.c: all end the HTTP call ---- */

void jmap_reply_abort(struct jmap_context *x);
void jmap_reply(struct jmap_context *x, int status, json_t *body); /* takes the body over */
void jmap_reply_problem(struct jmap_context *x, const struct jmap_problem *problem);
void jmap_reply_error(struct jmap_context *x, int status, const char *detail);

/* ---- session.c ---- */

/* JMAP_CAPABILITIES: it is not supported. */
enum jmap_capability jmap_capability_find(const char *urn);
bool jmap_capability_is_shared(enum jmap_capability capability); /* do other users' accounts have it? */
json_t *jmap_account_describe(struct jmap_context *x, const struct store_account *a);
json_t *jmap_session_state(struct jmap_context *x);

/* ---- the endpoints, after authentication ---- */

void jmap_session_serve(struct jmap_context *x);
void jmap_api_serve(struct jmap_context *x);
void jmap_upload_serve(struct jmap_context *x);
void jmap_download_serve(struct jmap_context *x);
void jmap_events_serve(struct jmap_context *x);

/* server.c: takes the next segment off a path, and decodes it into the call's arena. */
const char *jmap_segment_take(struct jmap_context *x, struct slice *path);
/* A decoded parameter of the query, in the call's arena; NULL if there is none. */
const char *jmap_parameter(struct jmap_context *x, const char *name);

#endif
