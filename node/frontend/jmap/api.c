/* The API endpoint (RFC 8620 section 3): reads a request, and dispatches its calls. On the request's coroutine. */
#include "base/clock.h"
#include "base/json.h"
#include "base/log.h"
#include "node/frontend/jmap/internal.h"
#include "node/frontend/listener/limit.h"
#include "protocol/jmap/limits.h"

enum { INLINE_BYTES_MAX = 32 * 1024 }; /* a larger request is parsed on the compute pool */

/* ---- calls ---- */

static const struct jmap_method *method_find(const char *name)
{
    const struct jmap_method *m = jmap_methods;
    while (m->name && strcmp(m->name, name) != 0)
        m++;
    return m;
}

static bool account_select(struct jmap_context *x, const struct jmap_method *m)
{
    struct jmap_call *c = &x->call;
    if (!jmap_is(jmap_arg(c, "accountId"), JMAP_STRING))
        return jmap_fail(c, "invalidArguments", "accountId is required, and must be a string");
    x->account = jmap_account_find(x->request.view, jmap_arg_string(c, "accountId"));
    if (!x->account)
        return jmap_fail(c, "accountNotFound", "accountId names no account of the session");
    if (x->account != x->request.credential.account && !jmap_capability_is_shared(m->capability))
        return jmap_fail(c, "accountNotSupportedByMethod", "%s works only in the user's own account", m->name);
    x->needs_index = m->flags & JMAP_NEEDS_INDEX;
    return !x->needs_index || store_email_ready(x->request.view, x->account) == 0 || request_view_renew(&x->request);
}

static void outcome_report(struct jmap_context *x, const struct jmap_method *m)
{
    const char *type = json_get_string(x->call.error, "type");
    counter_add(x->server->calls[2 * (m - jmap_methods) + (type != NULL)], 1);
    if (type && !x->request.client.gone &&
        (x->call.has_written || slice_istarts(slice_str(type), SLICE_LITERAL("server"))))
        log_event(LOG_INFO, "jmap call failed", LOG_S("session", x->request.session_id),
                  LOG_S("user", x->request.address), LOG_S("method", m->name ? m->name : ""), LOG_S("type", type),
                  LOG_B("reason", json_slice(json_object_get(x->call.error, "description"))));
}

/* Calls share a view until one of them writes, so that a /query and the /get that follows see the same state. */
static void dispatch(struct jmap_call *c)
{
    struct jmap_context *x = jmap_context_of(c);
    const struct jmap_method *m = method_find(c->name);
    CRASH_SCOPE;
    crash_context.request.command = m->name;
    crash_context.request.fingerprint =
        crash_fingerprint(&crash_context.request, slice_make(&x->request_sum, sizeof x->request_sum));
    c->type = m->type;
    c->is_read_only = x->request.client.is_read_only;
    x->account = x->request.credential.account;
    if (!m->name || (!c->is_implicit && !(x->capabilities & 1U << m->capability)))
        jmap_fail(c, "unknownMethod", m->name ? "`using` lacks the capability of %s" : "there is no method %s",
                  c->name);
    else if (crash_request_is_blocked())
        jmap_fail(c, "serverUnavailable", CRASH_REFUSAL);
    else if (c->is_read_only && (m->flags & JMAP_WRITES))
        jmap_fail(c, "serverUnavailable", READ_ONLY_REFUSAL);
    else if (request_next_record(jmap_request_of(c)) && ((m->flags & JMAP_NO_ACCOUNT) || account_select(x, m)))
        m->run(c);
    jmap_result_confirm(x, m->flags & JMAP_WRITES);
    outcome_report(x, m);
    x->needs_index = false;
    x->from_account = x->guard.account = x->acknowledged_modseq = 0;
}

/* ---- the request ---- */

struct parsing {
    struct jmap_call *call;
    struct buf text;
    size_t bytes;
    bool is_measured;
    json_t *request;
    struct jmap_problem problem;
};

static bool text_take(void *arg, struct slice piece)
{
    struct parsing *p = arg;
    buf_append_slice(&p->text, piece);
    return jmap_reserve(p->call, piece.n);
}

static bool text_measure(void *arg)
{
    struct parsing *p = arg;
    p->is_measured = jmap_request_measure(buf_slice(&p->text), &p->bytes, &p->problem);
    return false;
}

static bool text_parse(void *arg)
{
    struct parsing *p = arg;
    p->request = jmap_request_parse(buf_slice(&p->text), &p->problem);
    return false;
}

static bool step_run(struct parsing *p, bool (*step)(void *arg))
{
    return buf_len(&p->text) > INLINE_BYTES_MAX ? jmap_compute(p->call, step, p) : !step(p);
}

static bool capabilities_read(struct jmap_context *x, struct parsing *p)
{
    const json_t *using = json_object_get(p->request, "using");
    for (size_t i = 0; i < json_array_size(using); i++) {
        const char *urn = json_string_value(json_array_get(using, i));
        enum jmap_capability capability = jmap_capability_find(urn);
        if (capability == JMAP_CAPABILITIES)
            return jmap_problem_set(&p->problem, 400, "unknownCapability", "this server does not support %s", urn);
        x->capabilities |= 1U << capability;
    }
    /* Bulwark names only mail. These add nothing but methods, so a client that does not call them sees no difference. */
    if (x->capabilities & 1U << JMAP_MAIL)
        x->capabilities |= 1U << JMAP_SUBMISSION | 1U << JMAP_VACATION | 1U << JMAP_QUOTA;
    return true;
}

/* False: see p->problem. */
static bool request_read(struct jmap_context *x, struct parsing *p)
{
    struct slice type = http_call_header(x->request.http, "Content-Type");
    if (!slice_ieq(slice_trim(slice_first(type, slice_find(type, ';'))), SLICE_LITERAL("application/json")))
        return jmap_problem_set(&p->problem, 400, "notJSON", "the Content-Type must be application/json");
    int rc = request_body_read(&x->request, JMAP_REQUEST_BYTES_MAX, text_take, p);
    if (rc == ERR_TOOBIG)
        return jmap_problem_limit(&p->problem, 400, "maxSizeRequest", JMAP_REQUEST_BYTES_MAX);
    jmap_problem_set(&p->problem, 503, NULL, "the server is short of memory; try again");
    return rc == 0 && step_run(p, text_measure) && p->is_measured && jmap_reserve(p->call, p->bytes) &&
           step_run(p, text_parse) && p->request && capabilities_read(x, p);
}

/* NULL: the HTTP call has ended. */
static json_t *request_run(struct jmap_context *x)
{
    struct parsing p = {.call = &x->call};
    json_t *response = NULL;
    bool is_large = x->request.http->has_more_body, is_valid = request_read(x, &p);
    x->request_sum = checksum64(buf_slice(&p.text));
    buf_close(&p.text);
    if (!is_valid) {
        jmap_reply_problem(x, &p.problem);
    } else if (!is_large || request_authenticate_again(&x->request)) {
        (void)request_view_renew(&x->request);
        response = jmap_calls_run(&x->call, p.request, dispatch);
        json_object_set_new(response, "sessionState", jmap_session_state(x));
    }
    json_decref(p.request);
    return response;
}

void jmap_api_serve(struct jmap_context *x)
{
    struct jmap_problem problem;
    int64_t begun_us = clock_steady_us();
    if (!conn_counts_add(x->server->requests, x->request.credential.account, JMAP_REQUESTS_MAX)) {
        jmap_problem_limit(&problem, 429, "maxConcurrentRequests", JMAP_REQUESTS_MAX);
        jmap_reply_problem(x, &problem);
        return;
    }
    json_t *response = request_run(x);
    conn_counts_remove(x->server->requests, x->request.credential.account);
    histogram_observe(x->server->seconds, (double)(clock_steady_us() - begun_us) / 1e6);
    if (response)
        jmap_reply(x, 200, response);
}
