/* What the parts of the HTTP API share. Most routes run an administrative operation; the others are endpoints with a handler of
 * their own, which are dispatched and described in the OpenAPI document in the same way. Main thread, except as api_mounts_init says. */
#ifndef NODE_HTTP_API_ENDPOINT_H
#define NODE_HTTP_API_ENDPOINT_H

#include "node/admin/admin.h"
#include "node/frontend/http/call.h"

#define API_PREFIX "/api/v1"

/* Valid until the handler has ended it with api_respond, api_problem or api_request_free. */
struct api_request {
    const struct admin_host *host;
    struct http_call *call;
    struct principal principal; /* all zero for an anonymous endpoint */
    /* An object: the parameters of the path as strings, and either those of the query (GET and DELETE), or the members of a JSON
     * body, or of a form if the endpoint takes one. Empty during session_authenticate. Secrets in it are wiped at the end. */
    json_t *args;
};

struct api_coroutine;

struct api_endpoint {
    const char *name; /* the operationId, such as "session create" */
    const char *method;
    const char *path; /* after API_PREFIX; "{name}" is a parameter */
    const char *summary;
    bool takes_form; /* application/x-www-form-urlencoded */
    bool anonymous;  /* needs no credential */
    /* Otherwise: whoever may run this operation may call the endpoint. NULL: whoever is authenticated. */
    const char *needs;
    size_t body_max; /* 0: the default, which an anonymous endpoint must keep */
    /* JSON Schema texts, with ' in place of "; NULL: no such body. For GET and DELETE, request_schema describes the query. A JSON
     * body is refused if it has a member that the schema lacks, or one of another type. */
    const char *request_schema, *response_schema;
    const char *response_type; /* NULL: application/json */
    void (*run)(struct api_request *r);
    void (*steps)(struct api_coroutine *co); /* in place of `run`, for a handler that waits (coroutine.h) */
};

/* Each ends with name NULL. */
extern const struct api_endpoint api_session_endpoints[], api_link_endpoints[], api_bulk_endpoints[],
    api_preview_endpoints[];

/* Ends the request and its call. Takes the reference to data; NULL: no body. */
void api_respond(struct api_request *r, int status, json_t *data);
/* The same with application/problem+json (RFC 9457): {"type", "title", "status", "detail", "code", "hint"}. hint may be NULL. */
void api_problem(struct api_request *r, int status, const char *code, const char *hint, const char *format, ...)
    __attribute__((format(printf, 5, 6)));
/* The same for an operation's error: err is one of err.h. */
void api_operation_failed(struct api_request *r, int err, const char *text, const char *hint);
/* For a handler that ends the call itself. */
void api_request_free(struct api_request *r);

/* If the request accepts text/event-stream, begins that response: api_respond and api_problem then send the event `result` or
 * `problem`. No header fields may be added afterwards. */
void api_events_begin(struct api_request *r);
/* Sends a `progress` event if the response is such a stream. Borrows `progress`. */
void api_progress(struct api_request *r, const json_t *progress);

/* A string member of args; NULL if it is missing or of another type. */
const char *api_string(const struct api_request *r, const char *name);
/* {NAME: {"method", "path", "preview"?}} for the operations and endpoints that the principal may use. A new reference. */
json_t *api_operations_of(const struct principal *p);

/* For a long response: does the credential still act with r->principal's role and domains, by this node's state? */
bool api_is_still_authorized(const struct api_request *r);

/* The mounts of API_PREFIX "/" and below. The endpoints that every visitor loads run on the workers: dispatch.c lists them. */
enum { API_MOUNT_N = 4 };
void api_mounts_init(struct admin_host *host, struct http_mount mounts_r[API_MOUNT_N]);
/* The largest body that this request may have. path: as in struct http_call. Any thread. */
size_t api_body_max(const char *method, struct slice path);

#endif
