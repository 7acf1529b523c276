/* The steps of an API request: find its target, authenticate, read a large body, decode the arguments, run. The body is
 * parsed only after authentication. */
#include "base/json.h"
#include "node/admin/audit.h"
#include "node/admin/api/coroutine.h"
#include "node/admin/api/request.h"
#include "node/admin/api/session.h"
#include "protocol/admin/route_args.h"
#include "protocol/admin/route_schema.h"

static bool has_media_type(const struct http_call *call, const char *type)
{
    struct slice value = http_call_header(call, "Content-Type");
    return slice_ieq(slice_trim(slice_first(value, slice_find(value, ';'))), slice_str(type));
}

static int json_decode(const struct api_target *t, struct slice body, json_t *args, struct err_detail *e)
{
    int rc = body.n > 0 ? route_json_decode(body, args, e) : 0;
    if (rc || !t->endpoint || !t->endpoint->request_schema)
        return rc;
    json_auto_t *schema = route_schema_load(t->endpoint->request_schema);
    JSON_EACH_MEMBER(key, value, args)
        if (admin_path_has_parameter(t->path, key))
            json_object_set_new(json_object_get(schema, "properties"), key, json_object());
    rc = route_args_check_members(schema, args, e);
    return rc;
}

/* An endpoint whose schema allows no other parameters refuses them. Their values are text, which the endpoint checks. */
static int query_decode(const struct api_target *t, struct slice query, json_t *args, struct err_detail *e)
{
    int rc = route_form_decode(query, t->verb != NULL, args, e);
    if (rc || !t->endpoint || !t->endpoint->request_schema)
        return rc;
    json_auto_t *schema = route_schema_load(t->endpoint->request_schema);
    bool is_closed = json_is_false(json_object_get(schema, "additionalProperties"));
    for (void *at = json_object_iter(args); is_closed && rc == 0 && at; at = json_object_iter_next(args, at))
        if (!json_object_get(json_object_get(schema, "properties"), json_object_iter_key(at)))
            rc = err_set(e, ERR_INVALID, "unknown parameter: %.64s", json_object_iter_key(at));
    return rc;
}

/* Parameters in the wrong place are refused, not ignored: one of them may be dry_run. */
static int args_decode(struct api_request *r, const struct api_target *t, bool is_form, struct err_detail *e)
{
    const struct http_call *call = r->call;
    bool has_body = admin_method_has_body(t->method);
    if (has_body && call->query.n > 0)
        return err_set(e, ERR_INVALID, "%s takes its parameters in the body, not in the query", t->method);
    if (!has_body && call->body.n > 0)
        return err_set(e, ERR_INVALID, "%s takes its parameters in the query, not in a body", t->method);
    if (t->show_only && call->query.n > 0)
        return err_set(e, ERR_INVALID, "GET takes no parameters here; use %s to make a change", t->route->method);
    int rc = !has_body ? query_decode(t, call->query, r->args, e)
             : is_form ? route_form_decode(call->body, false, r->args, e)
                       : json_decode(t, call->body, r->args, e);
    if (rc == 0)
        rc = route_path_decode(t->path, slice_from(call->path, strlen(API_PREFIX)), r->args, e);
    return rc == 0 && t->verb ? route_args_convert(t->verb, !has_body, r->args, e) : rc;
}

enum { BODY_INLINE_MAX = 64 * 1024 }; /* a larger body is parsed on the pool for bulk work */

struct decoding {
    struct api_request *request;
    bool is_form;
    int status;
    struct err_detail why;
};

static void decoding_work(void *arg)
{
    struct decoding *d = arg;
    d->status = args_decode(d->request, &api_exchange_of(d->request)->target, d->is_form, &d->why);
}

static void closing_refuse(struct api_request *r)
{
    api_operation_failed(r, ERR_UNAVAILABLE, "this node is closing its connections", "try another node");
}

/* f: NULL on a worker, whose endpoints take no large body. False: the request has ended. */
static bool args_read(struct api_request *r, struct frame *f)
{
    const struct api_target *t = &api_exchange_of(r)->target;
    bool takes_form = t->endpoint && t->endpoint->takes_form;
    struct decoding d = {.request = r,
                         .is_form = takes_form && has_media_type(r->call, "application/x-www-form-urlencoded")};
    if (admin_method_has_body(t->method) && r->call->body.n > 0 && !d.is_form &&
        !has_media_type(r->call, "application/json")) {
        api_problem(r, 415, err_name(ERR_INVALID), NULL, "the body must have the Content-Type %s",
                    takes_form ? "application/x-www-form-urlencoded" : "application/json");
        return false;
    }
    if (!r->call->gone) { /* if the node is stopping, so is the pool */
        if (f && r->call->body.n > BODY_INLINE_MAX)
            (void)frame_work(f, r->host->services->behind, 1, decoding_work, &d);
        else
            decoding_work(&d);
    }
    if (r->call->gone)
        closing_refuse(r);
    else if (d.status)
        api_problem(r, 400, err_name(ERR_INVALID), API_USAGE_HINT, "%s", d.why.text);
    else
        return true;
    return false;
}

static void endpoint_deny(struct api_request *r, const struct api_target *t)
{
    struct err_detail why;
    err_set(&why, ERR_DENIED, "the role %s may not run %s", admin_role_name(r->principal.role), t->name);
    if (t->endpoint->needs)
        audit_denial(r->host, &r->principal, r->call->client, admin_verb_find(t->endpoint->needs), t->name, why.text);
    api_problem(r, 403, err_name(ERR_DENIED), NULL, "%s", why.text);
}

/* For a verb, admin_run checks the permission. False: the request has ended. */
static bool caller_admit(struct api_coroutine *co)
{
    struct api_request *r = co->request;
    const struct api_target *t = &api_exchange_of(r)->target;
    if (!session_authenticate(co))
        return false;
    if (r->principal.must_enroll && !api_target_allowed(t, &r->principal))
        session_enrollment_demand(r);
    else if (t->endpoint && !api_target_allowed(t, &r->principal))
        endpoint_deny(r, t);
    else
        return api_request_admit(r, true);
    return false;
}

static void body_arrived(struct http_call *call)
{
    frame_wake(call->owner);
}

/* While the request waits for its client, it counts against its account only, not among the requests of its class. An upload can
 * take long, and the credential may have been revoked meanwhile. False: the request has ended. */
static bool body_await(struct api_coroutine *co)
{
    struct api_request *r = co->request;
    if (!r->call->has_more_body)
        return true;
    list_remove(&api_exchange_of(r)->link);
    r->call->owner = &co->frame;
    http_call_read(r->call, SIZE_MAX, body_arrived);
    (void)frame_wait(&co->frame);
    if (!r->call->gone)
        return caller_admit(co);
    closing_refuse(r);
    return false;
}

static void request_serve(struct api_coroutine *co)
{
    struct api_request *r = co->request;
    const struct api_endpoint *endpoint = api_exchange_of(r)->target.endpoint;
    bool is_admitted = (endpoint && endpoint->anonymous) || (caller_admit(co) && body_await(co));
    if (!is_admitted || !args_read(r, &co->frame))
        return;
    if (!endpoint)
        api_operation_run(r);
    else if (endpoint->steps)
        endpoint->steps(co);
    else
        endpoint->run(r);
}

static void method_list(void *arg, const struct api_target *t)
{
    struct buf *allow = arg;
    buf_printf(allow, "%s%s%s", buf_len(allow) ? ", " : "", t->method, strcmp(t->method, "GET") == 0 ? ", HEAD" : "");
}

static void refuse_unknown(struct api_request *r)
{
    AUTO_BUF allow = {};
    api_targets_each(&r->call->path, method_list, &allow);
    struct slice methods = buf_slice(&allow);
    if (methods.n > 0) {
        http_call_add_header(r->call, "Allow", "%.*s", (int)methods.n, (const char *)methods.p);
        api_problem(r, 405, "method-not-allowed", API_USAGE_HINT, "this path allows only %.*s", (int)methods.n,
                    (const char *)methods.p);
    } else {
        api_problem(r, 404, "no-such-route", API_USAGE_HINT, "the API has no such path");
    }
}

static void api_handle(void *arg, struct http_call *call)
{
    struct api_request *r = api_request_new(arg, call);
    struct api_target *t = &api_exchange_of(r)->target;
    if (!api_target_find(call->method, call->path, t))
        refuse_unknown(r);
    else if (api_request_admit(r, false))
        api_coroutine_start(r, request_serve);
}

/* These endpoints need no credential and respond before they return, so they are never among the requests in progress. */
static void api_handle_on_worker(void *arg, struct http_call *call)
{
    struct api_request *r = api_request_new(arg, call);
    struct api_target *t = &api_exchange_of(r)->target;
    if (!api_target_find(call->method, call->path, t)) {
        refuse_unknown(r);
        return;
    }
    ENSURE(t->endpoint && t->endpoint->anonymous);
    if (args_read(r, NULL))
        t->endpoint->run(r);
}

void api_mounts_init(struct admin_host *host, struct http_mount mounts_r[API_MOUNT_N])
{
    static const char *const paths[API_MOUNT_N] = {API_PREFIX "/branding", API_PREFIX "/branding/logo",
                                                   API_PREFIX "/openapi.json", API_PREFIX "/*"};
    for (unsigned i = 0; i < API_MOUNT_N; i++) {
        bool on_worker = i + 1 < API_MOUNT_N;
        mounts_r[i] = (struct http_mount){.path = paths[i],
                                          .surfaces = HTTP_SURFACE_ACCOUNT | HTTP_SURFACE_ADMIN,
                                          .on_worker = on_worker,
                                          .body_max_of = api_body_max,
                                          .handle = on_worker ? api_handle_on_worker : api_handle,
                                          .arg = host};
    }
}
