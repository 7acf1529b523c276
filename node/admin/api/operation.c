/* The HTTP API as a transport of administrative operations: one admin_client for each request. */
#include "node/admin/api/request.h"

/* After its client has gone, an operation keeps its place among the requests in progress for this long. Otherwise a client could
 * start any number of them by disconnecting. */
enum { GONE_GRACE_MS = 1000 };

struct operation {
    struct admin_client client;
    struct api_request *request;
    uv_timer_t grace;
};

/* Returns the request, which is still to be ended. */
static struct api_request *operation_close(struct admin_client *client)
{
    struct operation *o = container_of(client, struct operation, client);
    admin_client_close(client);
    o->request->call->on_gone = NULL;
    uv_close((uv_handle_t *)&o->grace, loop_free_data);
    return o->request;
}

static void operation_ok(struct admin_client *client, json_t *data)
{
    api_respond(operation_close(client), 200, data && !json_is_null(data) ? json_incref(data) : json_object());
}

static void operation_error(struct admin_client *client, int code, const char *text, const char *hint)
{
    api_call_failed(operation_close(client), client, code, text, hint);
}

static void access_ended(uv_timer_t *timer)
{
    struct operation *o = timer->data;
    operation_error(&o->client, ERR_DENIED, "the login or token has ended; the operation may have taken effect", NULL);
}

/* A long operation stops like one whose client has gone, but not inside this callback. */
static void operation_progress(struct admin_client *client, json_t *progress)
{
    struct operation *o = container_of(client, struct operation, client);
    if (o->request->call->gone || api_is_still_authorized(o->request))
        api_progress(o->request, progress);
    else
        uv_timer_start(&o->grace, access_ended, 0, 0);
}

static void grace_over(uv_timer_t *timer)
{
    struct operation *o = timer->data;
    operation_error(&o->client, ERR_CANCELED,
                    "this node is closing its connections; the operation may have taken effect", NULL);
}

static void client_gone(struct http_call *call)
{
    struct operation *o = call->owner;
    uv_timer_start(&o->grace, grace_over, GONE_GRACE_MS, 0);
}

void api_operation_run(struct api_request *r)
{
    static const struct admin_transport transport = {
        .ok = operation_ok, .error = operation_error, .progress = operation_progress};
    struct operation *o = mem_zalloc(sizeof *o);
    const struct api_target *t = &api_exchange_of(r)->target;
    struct admin_request request = {.verb = t->verb, .args = r->args, .preview = t->endpoint == api_preview_endpoints};
    struct principal actor = r->principal; /* the request may end before admin_run returns */
    r->args = NULL;
    o->client.transport = &transport;
    o->client.address = r->call->client;
    o->request = r;
    loop_timer_init(&r->host->loop->uv, &o->grace, o);
    r->call->owner = o;
    r->call->on_gone = client_gone;
    api_events_begin(r);
    admin_run(r->host, &o->client, &actor, &request);
}
