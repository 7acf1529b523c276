/* The paths and methods of the WebDAV server, and the steps that all its requests share. Requests arrive on the workers. */
#include "base/clock.h"
#include "base/log.h"
#include "base/probe_account.h"
#include "node/frontend/dav/dav.h"
#include "node/frontend/dav/directory.h"
#include "node/frontend/dav/methods.h"
#include "node/frontend/dav/sharing.h"
#include "node/identity/sharing/calendar_link.h"

#include <stdio.h>

#define COMPLIANCE                                                                                                     \
    "1, 3, access-control, extended-mkcol, calendar-access, calendar-auto-schedule, calendar-proxy, "                  \
    "calendarserver-sharing, "                                                                                         \
    "calendarserver-principal-property-search, calendarserver-principal-search, addressbook"
#define ALLOWED "OPTIONS, GET, HEAD, PUT, POST, DELETE, COPY, MOVE, PROPFIND, PROPPATCH, REPORT, MKCOL, MKCALENDAR, ACL"

/* Apart from JMAP's, so that requests that wait for the calendar processes cannot hold up mail. */
enum { VIEWS_MAX = 96 };

/* The first row that fits the target's type counts. */
static const struct method {
    const char *name;
    void (*serve)(struct dav_request *r);
    unsigned types;
    bool creates; /* the target need not exist */
} methods[] = {
    {"PROPFIND", dav_propfind, DAV_ANY, false},
    {"REPORT", dav_report, DAV_ANY, false},
    {"GET", dav_get_item, DAV_ITEMS, false},
    {"GET", dav_get_collection, DAV_ANY, false},
    {"PUT", dav_put, DAV_ITEMS, true},
    {"POST", dav_post, DAV_CALENDAR | DAV_ADDRESSBOOK, false},
    {"POST", dav_outbox_post, DAV_OUTBOX, false},
    {"DELETE", dav_delete, DAV_ITEMS, false},
    {"DELETE", dav_delete_collection, DAV_ANY, false},
    {"COPY", dav_copy, DAV_ITEMS, false},
    {"MOVE", dav_copy, DAV_ITEMS, false},
    {"MOVE", dav_move_collection, DAV_ANY, false},
    {"PROPPATCH", dav_proppatch, DAV_ANY, false},
    {"MKCOL", dav_mkcol, DAV_ANY, true},
    {"MKCALENDAR", dav_mkcol, DAV_ANY, true},
    {"ACL", dav_acl, DAV_ANY, false},
    {"other", NULL, 0, false},
};
enum { METHOD_N = sizeof methods / sizeof *methods };
enum result { RESULT_OK, RESULT_REFUSED, RESULT_FAILED, RESULT_N };

/* Any thread. */
struct dav_server {
    struct request_frontend frontend; /* first */
    struct counter *requests[METHOD_N][RESULT_N];
    struct histogram *seconds;
};

static const struct method *method_find(const char *name, unsigned types)
{
    const struct method *m = methods;
    while (m->serve && (strcmp(m->name, name) != 0 || !(m->types & types)))
        m++;
    return m;
}

/* ---- a request ---- */

struct body {
    struct user_request *request;
    struct buf bytes;
};

static bool body_take(void *arg, struct slice piece)
{
    struct body *b = arg;
    buf_append_slice(&b->bytes, piece);
    return request_reserve(b->request, piece.n);
}

/* An item that is somewhat too large is read all the same, so that its client sees the precondition and not a closed connection. */
static bool body_read(struct dav_request *r, struct body *b)
{
    bool is_large = r->base.http->has_more_body;
    int rc = request_body_read(&r->base, XML_BYTES_MAX, body_take, b);
    r->body = buf_slice(&b->bytes);
    if (rc)
        return dav_refuse_error(r, rc);
    return is_large ? request_authenticate_again(&r->base) : request_view_renew(&r->base);
}

static bool crash_check(struct dav_request *r)
{
    const uint64_t sums[] = {checksum64(r->path), checksum64(r->body)};
    crash_context.request.protocol = "dav";
    crash_context.request.command = r->method;
    crash_context.request.account = r->user;
    crash_context.request.fingerprint = crash_fingerprint(&crash_context.request, slice_make(sums, sizeof sums));
    return !crash_request_is_blocked() || dav_refuse(r, 503, CRASH_REFUSAL);
}

/* Any site can make a browser send these, with a password that it remembers. */
static bool is_form_post(const struct dav_request *r)
{
    struct slice type = dav_header(r, "Content-Type");
    return strcmp(r->method, "POST") == 0 && (!type.n || slice_istarts(type, SLICE_LITERAL("text/plain")) ||
                                              slice_istarts(type, SLICE_LITERAL("multipart/")) ||
                                              slice_istarts(type, SLICE_LITERAL("application/x-www-form-urlencoded")));
}

/* A POST to the outbox asks for busy times. */
static bool only_reads(const struct method *m)
{
    return m->serve == dav_propfind || m->serve == dav_report || m->serve == dav_outbox_post ||
           strcmp(m->name, "GET") == 0;
}

static void dispatch(struct dav_request *r)
{
    if (strcmp(r->method, "REPORT") == 0 && !dav_xml_read(r))
        return;
    r->asks_busy_times = xml_is(r->xml, "C:free-busy-query");
    bool has_parent = dav_resolve(r, r->path, &r->target);
    const struct method *m = method_find(r->method, has_parent ? r->target.type : DAV_ANY);
    r->is_minimal = dav_prefers(r, "return=minimal") || slice_ieq(dav_header(r, "Brief"), SLICE_LITERAL("t"));
    r->omits_root = dav_prefers(r, "depth-noroot");
    if (!m->serve)
        dav_refuse(r, method_find(r->method, DAV_ANY)->serve ? 403 : 405, "this resource does not allow that method");
    else if (r->base.client.is_read_only &&
             (!only_reads(m) || !has_parent || !r->target.exists)) /* it may exist elsewhere */
        dav_refuse(r, 503, READ_ONLY_REFUSAL);
    else if (!has_parent && m->creates)
        dav_refuse(r, 409, "the parent collection does not exist, or the name is not valid");
    else if (!has_parent || (!r->target.exists && !m->creates))
        dav_refuse_error(r, ERR_NOTFOUND);
    else if (is_form_post(r))
        dav_refuse(r, 415, "the Content-Type must be that of XML, iCalendar or vCard");
    else if (r->target.type != DAV_ADDRESSBOOK || !dav_is_directory(&r->target) || dav_directory_prepare(r))
        m->serve(r);
}

/* Failed logins have their own event, and 404 and 412 are part of every synchronization. */
static void outcome_report(const struct dav_request *r, int64_t begun_us)
{
    const struct dav_server *s = (const struct dav_server *)r->base.frontend;
    enum result result = r->status < 400 ? RESULT_OK : RESULT_REFUSED;
    if (r->status >= 500 && r->status != 507 && !r->base.client.gone)
        result = RESULT_FAILED;
    counter_add(s->requests[method_find(r->method, DAV_ANY) - methods][result], 1);
    histogram_observe(s->seconds, (double)(clock_steady_us() - begun_us) / 1e6);
    if (r->user && r->reason && r->status != 404 && r->status != 412 && !r->base.client.gone)
        log_event(LOG_INFO, "dav request refused", LOG_S("session", r->base.session_id), LOG_S("user", r->base.address),
                  LOG_S("method", r->method), LOG_B("path", r->path), LOG_U("status", (unsigned)r->status),
                  LOG_S("reason", r->reason));
}

static void serve(struct user_request *q)
{
    int64_t begun_us = clock_steady_us();
    struct body body = {.request = q};
    struct dav_request *r = (struct dav_request *)q;
    r->arena = &q->frame.arena;
    r->method = q->http->method;
    r->path = arena_copy(r->arena, q->http->path);
    if (slice_istarts(r->path, SLICE_LITERAL(CALENDAR_LINK_PATH))) {
        if (dav_link_admit(r) && crash_check(r))
            dav_get_collection(r);
    } else if (request_authenticate(q)) {
        r->user = q->credential.account;
        if (body_read(r, &body) && crash_check(r))
            dispatch(r);
    }
    dav_refuse_error(r, ERR_UNAVAILABLE); /* unless it has ended */
    if (r->user != PROBE_ACCOUNT)
        outcome_report(r, begun_us);
    gzip_stream_free(&r->gzip);
    buf_close(&r->out);
    buf_close(&body.bytes);
}

static void handle(void *arg, struct http_call *http)
{
    struct dav_server *s = arg;
    /* Webmail has the same origin, so nothing that a user has stored may run as a page. */
    http_call_add_header(http, "Content-Security-Policy", "sandbox; default-src 'none'");
    http_call_add_header(http, "DAV", COMPLIANCE);
    http_call_add_header(http, "Allow", ALLOWED);
    if (strcmp(http->method, "OPTIONS") == 0) {
        http_call_respond(http, 200, NULL, SLICE_LITERAL(""));
    } else if (slice_istarts(http->path, SLICE_LITERAL("/.well-known/"))) { /* RFC 6764 section 5 */
        http_call_add_header(http, "Location", "/dav/");
        http_call_respond(http, strcmp(http->method, "GET") == 0 ? 301 : 307, NULL, SLICE_LITERAL(""));
    } else {
        struct dav_request *r = mem_zalloc(sizeof *r);
        request_start(&r->base, &s->frontend, http, serve);
    }
}

/* ---- the server ---- */

/* Thunderbird sends the Sec-Fetch fields of a script's request, and needs the Basic challenge. */
static bool is_browser(const struct http_call *http)
{
    struct slice destination = http_call_header(http, "Sec-Fetch-Dest");
    return http_call_header(http, "X-CSRF-Token").n ||
           (destination.n && !slice_eq(destination, SLICE_LITERAL("empty")));
}

static void login_refuse(struct user_request *q, int status, const char *detail)
{
    dav_refuse((struct dav_request *)q, status, detail);
}

static void failure_note(struct user_request *q, int err, const char *text)
{
    struct dav_request *r = (struct dav_request *)q;
    (void)err; /* each gets 503 */
    if (!r->failure)
        r->failure = text;
}

static bool has_failed(const struct user_request *q)
{
    return ((const struct dav_request *)q)->failure != NULL;
}

static void request_free(struct user_request *q)
{
    mem_free(q);
}

static void metrics_register(struct dav_server *s, struct metrics *m)
{
    static const char *const results[RESULT_N] = {"ok", "refused", "failed"};
    char labels[64];
    for (unsigned i = 0; i < METHOD_N; i++)
        for (unsigned k = 0; k < RESULT_N; k++) {
            snprintf(labels, sizeof labels, "method=\"%s\",result=\"%s\"", methods[i].name, results[k]);
            s->requests[i][k] = metrics_counter(m, "merlion_dav_requests_total", "CalDAV and CardDAV requests", labels);
        }
    s->seconds = metrics_histogram(m, "merlion_dav_request_seconds", "Time to answer a CalDAV or CardDAV request", NULL,
                                   NULL, 0);
}

struct dav_server *dav_server_new(const struct session_limits *limits, struct metrics *m,
                                  struct http_mount mounts_r[DAV_MOUNT_N])
{
    static const char *const paths[DAV_MOUNT_N][2] = {
        {"/dav/*"},       {"/dav"},          {"/.well-known/caldav*"}, {"/.well-known/carddav*"},
        {"/principals/"}, {"/", "PROPFIND"}, {"/", "OPTIONS"},
    };
    struct dav_server *s = mem_zalloc(sizeof *s);
    s->frontend = (struct request_frontend){
        .protocol = "dav",
        .turned_off_text = "DAV is turned off for this user or this app password, or the domain is suspended",
        .views = lanes_new(VIEWS_MAX),
        .limits = limits,
        .is_browser = is_browser,
        .refuse = login_refuse,
        .fail = failure_note,
        .has_failed = has_failed,
        .free = request_free,
    };
    metrics_register(s, m);
    for (unsigned i = 0; i < DAV_MOUNT_N; i++)
        mounts_r[i] = (struct http_mount){.path = paths[i][0],
                                          .method = paths[i][1],
                                          .surfaces = HTTP_SURFACE_MAIL,
                                          .on_worker = true,
                                          .body_max = SIZE_MAX,
                                          .handle = handle,
                                          .arg = s};
    return s;
}

void dav_server_limits_set(struct dav_server *s, const struct session_limits *limits)
{
    s->frontend.limits = limits;
}

void dav_server_free(struct dav_server **server)
{
    if (*server)
        lanes_free(&(*server)->frontend.views);
    mem_free(PTR_TAKE(*server));
}
