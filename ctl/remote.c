#include "ctl/remote.h"

#include "base/json.h"
#include "base/mem.h"
#include "base/percent.h"
#include "base/task.h"
#include "ctl/http_client.h"
#include "ctl/remote_options.h"
#include "ctl/remote_steps.h"
#include "protocol/admin/result.h"
#include "protocol/admin/routes.h"

#include <stdio.h>
#include <stdlib.h>

#define EVENT_STREAM "text/event-stream"

struct response {
    struct http_exchange exchange;
    struct connection *connection;
    size_t scanned; /* bytes of the body that have no line end */
    char event[16];
    struct buf data; /* of the event */
    json_t *result, *problem;
};

int remote_open(struct connection *c, const struct options *o, struct err_detail *e)
{
    c->remote = mem_zalloc(sizeof *c->remote);
    c->remote->options = o;
    int rc = http_client_new(&c->remote->client, e);
    if (rc)
        remote_close(c);
    return rc;
}

void remote_close(struct connection *c)
{
    if (!c->remote)
        return;
    http_client_free(&c->remote->client);
    buf_wipe(&c->remote->text);
    json_decref(c->remote->request);
    json_decref(c->remote->result);
    mem_free(PTR_TAKE(c->remote));
}

static bool has_type(const struct response *r, const char *type)
{
    return slice_istarts(slice_str(r->exchange.content_type), slice_str(type));
}

/* ---- server-sent events (HTML Living Standard, 9.2) ---- */

static void event_dispatch(struct response *r)
{
    struct connection *c = r->connection;
    json_auto_t *data = json_parse(buf_slice(&r->data), 0);
    if (data && strcmp(r->event, "progress") == 0 && c->progress) {
        c->told = true;
        c->progress(data);
    } else if (data && strcmp(r->event, "passwords") == 0 && c->passwords) {
        c->passwords(c, json_object_get(data, "passwords"));
    } else if (!r->result && !r->problem) {
        r->result = strcmp(r->event, "result") == 0 ? json_incref(data) : NULL;
        r->problem = strcmp(r->event, "problem") == 0 ? json_incref(data) : NULL;
    }
    buf_wipe(&r->data);
    r->event[0] = 0;
}

static void event_line_take(struct response *r, struct slice line)
{
    if (line.n > 0 && line.p[line.n - 1] == '\r')
        line.n--;
    struct slice field = slice_first(line, slice_find(line, ':'));
    struct slice value = slice_trim(slice_from(line, field.n + 1));
    if (line.n == 0) {
        event_dispatch(r);
    } else if (slice_eq(field, SLICE_LITERAL("event"))) {
        snprintf(r->event, sizeof r->event, "%.*s", (int)slice_first(value, sizeof r->event).n, (const char *)value.p);
    } else if (slice_eq(field, SLICE_LITERAL("data"))) {
        buf_append_slice(&r->data, value);
        buf_append_byte(&r->data, '\n');
    }
}

static void events_take(struct http_exchange *x)
{
    struct response *r = container_of(x, struct response, exchange);
    while (has_type(r, EVENT_STREAM)) {
        struct slice all = buf_slice(&x->body);
        r->scanned += slice_find(slice_from(all, r->scanned), '\n');
        if (r->scanned == all.n)
            return;
        event_line_take(r, slice_first(all, r->scanned));
        buf_consume(&x->body, r->scanned + 1);
        r->scanned = 0;
    }
}

/* ---- answers ---- */

struct admin_answer remote_answer(json_t *data)
{
    return (struct admin_answer){.kind = ADMIN_OK, .root = data, .data = data};
}

static int code_of_status(json_int_t status)
{
    switch (status) {
    case 401:
    case 403:
        return ERR_DENIED;
    case 404:
        return ERR_NOTFOUND;
    case 413:
        return ERR_TOOBIG;
    case 429:
        return ERR_BUSY;
    case 502:
    case 503:
    case 504:
        return ERR_UNAVAILABLE;
    default:
        return ERR_PROTOCOL;
    }
}

static struct admin_answer problem_answer(json_t *problem)
{
    const char *name = json_get_string(problem, "code");
    const char *detail = json_get_string(problem, "detail");
    struct admin_answer a = {.kind = ADMIN_ERROR,
                             .root = json_incref(problem),
                             .text = detail ? detail : "the request failed",
                             .hint = json_get_string(problem, "hint"),
                             .code = code_of_status(json_get_int(problem, "status"))};
    for (int i = 1; name && i < ERR_COUNT; i++)
        if (strcmp(err_name(-i), name) == 0)
            a.code = -i;
    return a;
}

/* The response is not one of the API's: a proxy's, or that of a port without the API. */
static int foreign_describe(const struct response *r, struct err_detail *e)
{
    long status = r->exchange.status;
    int code = code_of_status(status);
    if (has_type(r, EVENT_STREAM))
        return err_set(e, ERR_UNAVAILABLE,
                       "the server closed the connection: the command may still take effect; check mailctl status");
    if (status / 100 == 3)
        return err_set(e, ERR_PROTOCOL,
                       "the server redirects (HTTP %ld), which mailctl does not follow: check --server", status);
    if (code == ERR_TOOBIG)
        return err_set(e, code, "the request is too large for the HTTP API: split it, or run the command on a node");
    if (code == ERR_UNAVAILABLE || code == ERR_BUSY)
        return err_set(e, code, "the server is unavailable (HTTP %ld): try again, or use another node", status);
    return err_set(e, ERR_PROTOCOL, "unexpected response (HTTP %ld): is --server a listener with admin = yes?", status);
}

static int answer_take(struct response *r, struct admin_answer *answer_r, struct err_detail *e)
{
    struct slice body = buf_slice(&r->exchange.body);
    bool success = r->exchange.status / 100 == 2 || r->exchange.status == ADMIN_INCOMPLETE_HTTP_STATUS;
    if (has_type(r, "application/problem+json"))
        r->problem = json_parse(body, 0);
    else if (success && has_type(r, "application/json"))
        r->result = json_parse(body, 0);
    else if (success && has_type(r, "application/x-ndjson"))
        r->result = json_pack("{s:s%}", "text", body.n ? (const char *)body.p : "", body.n);
    if (json_is_object(r->problem)) {
        *answer_r = problem_answer(r->problem);
        return 0;
    }
    if (!json_is_object(r->result))
        return foreign_describe(r, e);
    /* The API has {} where the socket has no data. */
    *answer_r = remote_answer(json_object_size(r->result) ? json_incref(r->result) : NULL);
    return 0;
}

int remote_request(struct connection *c, const char *method, struct slice target, const json_t *body,
                   struct admin_answer *answer_r, struct err_detail *e)
{
    const struct options *o = c->remote->options;
    struct server_url server;
    AUTO_BUF url = {};
    *answer_r = (struct admin_answer){0};
    if (server_url_parse(o->server, &server, e))
        return ERR_INVALID;
    buf_append_slice(&url, server.base);
    buf_append_slice(&url, target);
    char *json = body ? json_dumps(body, JSON_COMPACT) : NULL;
    struct response r = {.connection = c,
                         .exchange = {.method = method,
                                      .url = buf_terminate(&url),
                                      .token = (const char *)buf_slice(&o->token).p,
                                      .accept = EVENT_STREAM ", application/json, */*",
                                      .json = json,
                                      .ca_file = o->ca_file,
                                      .direct = server.loopback,
                                      .timeout_s = c->timeout_s,
                                      .received = events_take}};
    int rc = http_client_run(c->remote->client, &r.exchange, e);
    if (rc == 0 || r.result || r.problem)
        rc = answer_take(&r, answer_r, e);
    if (json)
        mem_wipe(json, strlen(json)); /* it may hold a password */
    free(json);
    json_decref(r.result);
    json_decref(r.problem);
    buf_wipe(&r.data);
    buf_wipe(&r.exchange.body);
    return rc;
}

static int preview_request(struct connection *c, const struct admin_verb *verb, json_t *args,
                           struct admin_answer *answer_r, struct err_detail *e)
{
    const struct admin_route route = {.method = "POST", .path = "/previews/"};
    AUTO_BUF target = {};
    json_auto_t *body = NULL;
    int rc = admin_route_request(verb, &route, args, &target, &body, e);
    percent_encode(slice_str(verb->name), PERCENT_UNRESERVED, &target);
    if (rc == 0)
        rc = remote_request(c, route.method, buf_slice(&target), body, answer_r, e);
    return rc;
}

int remote_ask(struct connection *c, const char *verb, json_t *args, struct admin_answer *answer_r,
               struct err_detail *e)
{
    remote_step *step = remote_steps_find(verb);
    const struct admin_route *route = admin_route_find(verb);
    AUTO_BUF target = {};
    json_auto_t *body = NULL;
    *answer_r = (struct admin_answer){0};
    if (admin_preview_find(verb))
        return preview_request(c, admin_preview_find(verb), args, answer_r, e);
    if (step)
        return step(c, verb, args, answer_r, e);
    ENSURE(route); /* remote_options_prepare */
    int rc = admin_route_request(admin_verb_find(verb), route, args, &target, &body, e);
    if (rc == 0)
        rc = remote_request(c, route->method, buf_slice(&target), body, answer_r, e);
    if (json_is_null(json_object_get(answer_r->data, "after")))
        json_object_del(answer_r->data, "after");
    return rc;
}
