/* What the files of the JMAP core share. Methods need only method.h and blob.h. */
#ifndef NODE_JMAP_INTERNAL_H
#define NODE_JMAP_INTERNAL_H

#include "node/frontend/jmap/context.h"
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
    _Atomic(const struct session_limits *) limits;
    struct conn_counts *requests, *uploads; /* in progress, by user */
    struct lanes *views;                    /* one lane, which bounds the views that requests keep open */
    struct push_sender *push;
    struct jmap_unwrapper *unwrapper;
    const char *resolvers, *ca_file; /* as in queue_config */
    struct metrics *metrics;
    struct counter **calls; /* for each row of jmap_methods, the last included: those that succeeded, and failed */
    struct counter *refused, *uploaded, *downloaded, *events, *sent;
    struct histogram *seconds;
    _Atomic uint64_t streams;
};

/* ---- view.c ---- */

/* The account with that id, if the user has access to it; otherwise 0. */
uint64_t jmap_account_find(struct store_view *v, const char *id);
/* The ids of the user's own account and of those that share mailboxes with it, as an array of uint64_t. */
void jmap_accounts_list(struct store_view *v, uint64_t user, struct buf *out);

/* ---- reply.c: all end the HTTP call ---- */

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
