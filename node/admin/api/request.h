/* The dispatcher's side of struct api_request. Main thread. */
#ifndef NODE_HTTP_API_REQUEST_H
#define NODE_HTTP_API_REQUEST_H

#include "base/list.h"
#include "node/admin/transport.h"
#include "node/admin/api/endpoint.h"
#include "node/admin/api/targets.h"

#define API_USAGE_HINT "see " API_PREFIX "/openapi.json"

struct api_exchange {
    struct api_request request;
    struct api_target target;
    uint64_t client;    /* client_number of the call's address */
    bool streaming;     /* the response is a stream of events, and has begun */
    bool authenticated; /* it counts against its principal, not its address */
    struct list link;   /* in the requests in progress, once admitted */
};

static inline struct api_exchange *api_exchange_of(struct api_request *r)
{
    return container_of(r, struct api_exchange, request);
}

struct api_request *api_request_new(const struct admin_host *host, struct http_call *call);
/* Counts the request as in progress: against its address, or once `authenticated`, against its principal instead. False: a limit
 * has been reached, and the request has been ended. */
bool api_request_admit(struct api_request *r, bool authenticated);
/* Sends any event in a stream that has begun. False: the client is gone. */
bool api_event(struct api_request *r, const char *event, const json_t *data);

/* api_operation_failed for the error of the client's last call. */
void api_call_failed(struct api_request *r, const struct admin_client *client, int err, const char *text,
                     const char *hint);

/* Runs the target's verb with r->args, and ends the request. */
void api_operation_run(struct api_request *r);

#endif
