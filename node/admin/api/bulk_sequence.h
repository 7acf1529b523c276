/* A sequence of administrative calls that answers one HTTP request, as mailctl would make them over one connection. Every call
 * goes through admin_run with the request's principal, and every continuation gets a loop turn of its own. Main thread. */
#ifndef NODE_HTTP_API_BULK_SEQUENCE_H
#define NODE_HTTP_API_BULK_SEQUENCE_H

#include "node/admin/transport.h"
#include "node/admin/api/endpoint.h"

struct sequence;
/* data: the call's result, or NULL; borrowed until the next call. */
typedef void sequence_step(struct sequence *s, json_t *data);

/* Embedded in its owner's state, which is zeroed. */
struct sequence {
    struct api_request *request;
    /* Frees the owner's state when the request has ended. */
    void (*free)(struct sequence *s);
    /* If set, runs in place of sequence_fail when a call fails or the client is gone (ERR_CANCELED). */
    void (*failed)(struct sequence *s, int err, const char *text, const char *hint);

    struct admin_client client;
    struct compute_job job;
    void (*work)(struct sequence *s);
    sequence_step *then;
    json_t *data; /* the result, or {"text", "hint"} */
    int err;
};

void sequence_init(struct sequence *s, struct api_request *r, void (*free)(struct sequence *s));
/* Takes the reference to args. */
void sequence_call(struct sequence *s, const char *verb, json_t *args, sequence_step *then);
/* Runs `work` on the pool for bulk work. It may read the request's arguments. */
void sequence_compute(struct sequence *s, void (*work)(struct sequence *s), sequence_step *then);
/* Sends an event if api_events_begin has begun a stream. The calls' progress is sent in this way. */
void sequence_event(struct sequence *s, const char *event, struct slice json);

/* Each of these ends the request, and frees the owner. */
void sequence_respond(struct sequence *s, json_t *data); /* takes the reference */
void sequence_respond_text(struct sequence *s, struct slice json);
void sequence_fail(struct sequence *s, int err, const char *text, const char *hint);
void sequence_end(struct sequence *s); /* the owner has ended the HTTP call */

/* The handlers of api_bulk_endpoints. */
void bulk_apply(struct api_request *r);
void bulk_user_import(struct api_request *r);
void bulk_export(struct api_request *r);
void bulk_user_download(struct api_request *r);
void bulk_sieve_read(struct api_request *r);
void bulk_sieve_write(struct api_request *r);

#endif
