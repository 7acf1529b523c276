/* The routes of the JMAP server, CORS, and what all its requests share. Requests arrive on the workers. */
#include "base/mem.h"
#include "base/percent.h"
#include "base/split.h"
#include "node/frontend/jmap/internal.h"
#include "node/frontend/jmap/push.h"
#include "node/frontend/jmap/unwrap.h"
#include "node/frontend/listener/limit.h"

#include <stdio.h>

enum { VIEWS_MAX = 256 }; /* half of LMDB's readers */

static const struct route {
    const char *path; /* a prefix if it ends with a slash */
    const char *method;
    void (*serve)(struct jmap_context *x);
} routes[] = {
    {JMAP_SESSION_PATH, "GET", jmap_session_serve}, {JMAP_API_PATH, "POST", jmap_api_serve},
    {JMAP_UPLOAD_PATH, "POST", jmap_upload_serve},  {JMAP_DOWNLOAD_PATH, "GET", jmap_download_serve},
    {JMAP_EVENTS_PATH, "GET", jmap_events_serve},
};

/* ---- URLs ---- */

static const char *decoded(struct jmap_context *x, struct slice text)
{
    size_t n = 0;
    char *copy = arena_str(&x->call.arena, text);
    (void)percent_decode(text, (uint8_t *)copy, &n);
    copy[n] = 0;
    return copy;
}

const char *jmap_segment_take(struct jmap_context *x, struct slice *path)
{
    return decoded(x, split_next(path, '/'));
}

/* A plus sign stays, as in "image/svg+xml": the URL comes from a template, not from a form. */
const char *jmap_parameter(struct jmap_context *x, const char *name)
{
    for (struct slice rest = x->request.http->query; rest.n; rest = slice_from(rest, slice_find(rest, '&') + 1)) {
        struct slice pair = slice_first(rest, slice_find(rest, '&'));
        if (slice_eq(slice_first(pair, slice_find(pair, '=')), slice_str(name)))
            return decoded(x, slice_from(pair, strlen(name) + 1));
    }
    return NULL;
}

/* ---- requests ---- */

static const struct route *route_find(struct slice path)
{
    for (const struct route *r = routes; r < routes + sizeof routes / sizeof *routes; r++) {
        struct slice pattern = slice_str(r->path);
        if (slice_eq(pattern.p[pattern.n - 1] == '/' ? slice_first(path, pattern.n) : path, pattern))
            return r;
    }
    return NULL;
}

static void route_serve(struct user_request *q)
{
    struct jmap_context *x = jmap_context_of_request(q);
    const struct route *route = route_find(x->request.http->path);
    if (!route) {
        jmap_reply_error(x, 404, "JMAP has no such path; see " JMAP_SESSION_PATH);
    } else if (strcmp(x->request.http->method, route->method) != 0) {
        http_call_add_header(x->request.http, "Allow", "%s, OPTIONS", route->method);
        jmap_reply_error(x, 405, "this path does not allow that method");
    } else if (request_authenticate(&x->request)) {
        crash_context.request.protocol = JMAP_PROTOCOL;
        crash_context.request.command = route->path;
        crash_context.request.account = x->account = q->credential.account;
        if (crash_request_is_blocked())
            jmap_reply_error(x, 503, CRASH_REFUSAL);
        else if (q->client.is_read_only && route->serve == jmap_upload_serve)
            jmap_reply_error(x, 503, READ_ONLY_REFUSAL);
        else
            route->serve(x);
    }
}

static bool is_browser(const struct http_call *http)
{
    return http_call_header(http, "Sec-Fetch-Site").n > 0;
}

static void login_refuse(struct user_request *q, int status, const char *detail)
{
    jmap_reply_error(jmap_context_of_request(q), status, detail);
}

/* Any origin may send requests, but only with an Authorization field of its own: browsers do not combine "*" with cookies. */
static void handle(void *arg, struct http_call *http)
{
    struct jmap_server *server = arg;
    http_call_add_header(http, "Access-Control-Allow-Origin", "*");
    if (strcmp(http->method, "OPTIONS") != 0) {
        http_call_add_header(http, "Access-Control-Expose-Headers", "*");
        request_start(jmap_context_new(server), &server->frontend, http, route_serve);
        return;
    }
    http_call_add_header(http, "Access-Control-Allow-Methods", "GET, POST");
    http_call_add_header(http, "Access-Control-Allow-Headers", "Authorization, Content-Type, Last-Event-ID, *");
    http_call_add_header(http, "Access-Control-Max-Age", "86400");
    http_call_respond(http, 204, NULL, SLICE_LITERAL(""));
}

/* ---- the server ---- */

static double streams_read(void *arg)
{
    return (double)atomic_load(&((struct jmap_server *)arg)->streams);
}

static void calls_register(struct jmap_server *s, struct metrics *m)
{
    size_t n = 1;
    char labels[128];
    while (jmap_methods[n - 1].name)
        n++;
    s->calls = mem_alloc(2 * n * sizeof(struct counter *));
    for (size_t i = 0; i < 2 * n; i++) {
        const char *name = jmap_methods[i / 2].name;
        snprintf(labels, sizeof labels, "method=\"%s\",result=\"%s\"", name ? name : "unknown", i % 2 ? "error" : "ok");
        s->calls[i] = metrics_counter(m, "merlion_jmap_calls_total", "JMAP method calls", labels);
    }
}

static void metrics_register(struct jmap_server *s, struct metrics *m)
{
    calls_register(s, m);
    s->refused = metrics_counter(m, "merlion_jmap_refused_total", "JMAP requests that got an HTTP error status", NULL);
    s->uploaded = metrics_counter(m, "merlion_jmap_uploaded_bytes_total", "Bytes of JMAP uploads", NULL);
    s->downloaded = metrics_counter(m, "merlion_jmap_downloaded_bytes_total", "Bytes of JMAP downloads", NULL);
    s->events = metrics_counter(m, "merlion_jmap_events_total", "State changes pushed to JMAP event streams", NULL);
    s->sent =
        metrics_counter(m, "merlion_jmap_sent_total", "Messages sent by JMAP, delayed ones when they were due", NULL);
    s->seconds = metrics_histogram(m, "merlion_jmap_request_seconds",
                                   "Time to read and run an authenticated JMAP API request", NULL, NULL, 0);
    metrics_gauge(m, "merlion_jmap_event_streams", "Open JMAP event streams", NULL, streams_read, s);
}

void jmap_server_limits_set(struct jmap_server *s, const struct session_limits *limits)
{
    s->frontend.limits = limits;
}

struct jmap_server *jmap_server_new(const struct session_limits *limits, struct metrics *m,
                                    struct http_mount mounts_r[JMAP_MOUNT_N])
{
    static const char *const paths[JMAP_MOUNT_N] = {JMAP_SESSION_PATH, "/jmap/*"};
    struct jmap_server *s = mem_zalloc(sizeof *s);
    s->frontend = (struct request_frontend){
        .protocol = JMAP_PROTOCOL,
        .turned_off_text = "JMAP is turned off for this user or this app password, or the domain is suspended",
        .stream_path = JMAP_EVENTS_PATH,
        .views = lanes_new(VIEWS_MAX),
        .limits = limits,
        .is_browser = is_browser,
        .refuse = login_refuse,
        .view_renewed = jmap_indexes_await,
    };
    jmap_frontend_complete(&s->frontend);
    s->requests = conn_counts_new();
    s->uploads = conn_counts_new();
    s->push = push_sender_new(m);
    s->unwrapper = jmap_unwrapper_new();
    metrics_register(s, m);
    for (unsigned i = 0; i < JMAP_MOUNT_N; i++) /* the endpoints limit bodies themselves, with the errors of the RFC */
        mounts_r[i] = (struct http_mount){.path = paths[i],
                                          .surfaces = HTTP_SURFACE_MAIL,
                                          .on_worker = true,
                                          .body_max = SIZE_MAX,
                                          .handle = handle,
                                          .arg = s};
    return s;
}

int jmap_server_start(struct jmap_server *server, struct services *services, const char *resolvers, const char *ca_file)
{
    server->resolvers = resolvers;
    server->ca_file = ca_file;
    return push_sender_start(server->push, services, resolvers, ca_file);
}

void jmap_server_stop(struct jmap_server *server)
{
    push_sender_stop(server->push);
}

void jmap_server_changed(struct jmap_server *server, const struct store_change *change)
{
    push_sender_changed(server->push, change->account);
}

void jmap_server_free(struct jmap_server **server)
{
    struct jmap_server *s = PTR_TAKE(*server);
    if (!s)
        return;
    conn_counts_free(&s->requests);
    conn_counts_free(&s->uploads);
    lanes_free(&s->frontend.views);
    push_sender_free(&s->push);
    jmap_unwrapper_free(&s->unwrapper);
    mem_free(s->calls);
    mem_free(s);
}
