/* The endpoint "health events": the data of `cluster health` as server-sent events. */
#include "node/core/cluster/health_report.h"
#include "node/admin/api/request.h"

/* A stream ends after about a minute, or with its credential. */
enum { INTERVAL_MS = 2000, EVENTS_MAX = 30 };

struct stream {
    struct api_request *request;
    uv_timer_t timer;
    unsigned sent;
};

static void stream_end(struct stream *s)
{
    s->request->call->on_gone = NULL;
    http_call_stream_end(s->request->call);
    api_request_free(s->request);
    uv_close((uv_handle_t *)&s->timer, loop_free_data);
}

static void interval_over(uv_timer_t *timer)
{
    struct stream *s = timer->data;
    bool wanted = !s->request->call->gone && api_is_still_authorized(s->request);
    if (wanted && api_event(s->request, "health", health_report_get(s->request->host->health_report)) &&
        ++s->sent < EVENTS_MAX)
        uv_timer_start(&s->timer, interval_over, INTERVAL_MS, 0);
    else
        stream_end(s);
}

static void client_gone(struct http_call *call)
{
    struct stream *s = call->owner;
    if (uv_is_active((uv_handle_t *)&s->timer))
        stream_end(s);
}

static void health_events(struct api_request *r)
{
    struct stream *s = mem_zalloc(sizeof *s);
    s->request = r;
    loop_timer_init(&r->host->loop->uv, &s->timer, s);
    r->call->owner = s;
    r->call->on_gone = client_gone;
    http_call_stream_begin(r->call, 200, "text/event-stream");
    interval_over(&s->timer);
}

const struct api_endpoint api_health_endpoints[] = {
    {.name = "health events",
     .method = "GET",
     .path = "/health/events",
     .summary = "Send the result of `cluster health` as a `health` event every two seconds, for a minute",
     .needs = "cluster health",
     .response_schema = "{'type':'string'}",
     .response_type = "text/event-stream",
     .run = health_events},
    {0}};
