/* An API request as a coroutine. A handler that waits (api_endpoint.steps) can make administrative calls as mailctl would over one connection.
 * It ends the request as any handler does, and may then clean up. Main thread.
 *
 * A step that returns an error has stored it with api_error_set. */
#ifndef NODE_HTTP_API_COROUTINE_H
#define NODE_HTTP_API_COROUTINE_H

#include "node/admin/api/endpoint.h"
#include "node/admin/transport.h"
#include "node/core/runtime/frame.h"

struct api_coroutine {
    struct frame frame; /* it is never canceled */
    struct api_request *request;
    struct admin_client client;
    json_t *data; /* the result of the last call, or NULL */
    struct {
        int code;
        const char *text, *hint;
    } error;

    void (*steps)(struct api_coroutine *co);
    bool may_abandon; /* the present call */
    int status;       /* of it */
    void *state;
    size_t state_size;
};

void api_coroutine_start(struct api_request *r, void (*steps)(struct api_coroutine *co));
/* Once: zeroed memory for state with secrets, which is wiped and freed when the coroutine returns. */
void *api_secret_state(struct api_coroutine *co, size_t size);

/* Copies the texts, and returns the code. hint may be NULL. */
int api_error_set(struct api_coroutine *co, int code, const char *text, const char *hint);
/* Ends the request with that error. */
void api_error_respond(struct api_coroutine *co);

/* ---- steps ---- */

/* Runs an operation with the request's principal, and passes its progress on. Takes the reference to args. ERR_CANCELED also if
 * the client is gone afterwards. */
int api_call(struct api_coroutine *co, const char *verb, json_t *args);
/* Runs an operation to its end with other rights, whether or not the client is still there. Consumes *request. */
int api_call_as(struct api_coroutine *co, const struct principal *actor, struct admin_request *request);
/* Runs `work` on the pool for bulk work. It may read the request's arguments and co->data. ERR_CANCELED: the client is gone. */
int api_compute(struct api_coroutine *co, void (*work)(void *arg), void *arg);
/* Waits until the client has taken most of the response. It fails if the client is gone, or its credential has ended. */
int api_room_wait(struct api_coroutine *co);

#endif
