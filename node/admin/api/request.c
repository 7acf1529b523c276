/* The life of an API request: the limits on requests in progress, and the ways to end one. */
#include "node/admin/api/request.h"

#include "base/format.h"
#include "base/url_password.h"
#include "base/hash.h"
#include "base/json.h"
#include "node/core/runtime/client.h"
#include "protocol/admin/result.h"
#include "protocol/http/response.h"

#include <stdlib.h>

/* Requests in progress. The classes have separate totals, so that none can lock out another: a flood of logins, which are
 * anonymous and slow, does not delay the check of a token or a cookie. */
enum { PER_CLIENT_MAX = 32, PER_CLASS_MAX = 128 };
enum request_class { CLASS_ANONYMOUS, CLASS_AUTHENTICATING, CLASS_USER, CLASS_STAFF };

static struct list in_progress = {&in_progress, &in_progress};

struct api_request *api_request_new(const struct admin_host *host, struct http_call *call)
{
    struct api_exchange *x = mem_zalloc(sizeof *x);
    x->request.host = host;
    x->request.call = call;
    x->request.args = json_object();
    list_init(&x->link);
    x->client = client_number(slice_str(call->client));
    return &x->request;
}

/* A value that an operation still refers to is the operation's to wipe. */
static void args_wipe(json_t *args)
{
    for (void *at = json_object_iter(args); at && args->refcount == 1; at = json_object_iter_next(args, at)) {
        json_t *value = json_object_iter_value(at);
        if (json_is_string(value) && value->refcount == 1)
            mem_wipe((void *)(uintptr_t)json_string_value(value), json_string_length(value));
    }
}

void api_request_free(struct api_request *r)
{
    struct api_exchange *x = api_exchange_of(r);
    list_remove(&x->link);
    args_wipe(r->args);
    json_decref(r->args);
    mem_free(x);
}

const char *api_string(const struct api_request *r, const char *name)
{
    return json_get_string(r->args, name);
}

/* ---- limits ---- */

static enum request_class class_of(const struct api_exchange *x)
{
    if (x->authenticated)
        return x->request.principal.role <= ROLE_USER ? CLASS_USER : CLASS_STAFF;
    return x->target.endpoint && x->target.endpoint->anonymous ? CLASS_ANONYMOUS : CLASS_AUTHENTICATING;
}

/* A token has no account, and gets a budget of its own. */
static uint64_t account_of(const struct principal *p)
{
    return p->account ? p->account : checksum64(slice_str(p->name)) | 1;
}

bool api_request_admit(struct api_request *r, bool authenticated)
{
    struct api_exchange *x = api_exchange_of(r);
    unsigned of_class = 0, of_client = 0;
    list_remove(&x->link);
    x->authenticated = authenticated;
    LIST_EACH_OF(const struct api_exchange, other, &in_progress, link) {
        if (class_of(other) != class_of(x))
            continue;
        of_class++;
        of_client += other->client == x->client;
    }
    bool has_share = authenticated ? http_call_admit(r->call, account_of(&r->principal)) : of_client < PER_CLIENT_MAX;
    if (!has_share)
        api_operation_failed(r, ERR_BUSY, "too many of your requests are in progress", "wait for one to finish");
    else if (of_class >= PER_CLASS_MAX)
        api_operation_failed(r, ERR_UNAVAILABLE, "this node has too many requests in progress", "try again shortly");
    else
        list_append(&in_progress, &x->link);
    return has_share && of_class < PER_CLASS_MAX;
}

/* ---- responses ---- */

/* Results may hold secrets, such as a new token. */
static void text_free(char *text)
{
    if (text)
        mem_wipe(text, strlen(text));
    free(text);
}

void api_events_begin(struct api_request *r)
{
    struct api_exchange *x = api_exchange_of(r);
    struct slice accept = http_call_header(r->call, "Accept");
    while (accept.n > 0 && !x->streaming) {
        x->streaming = slice_istarts(slice_trim(accept), SLICE_LITERAL("text/event-stream"));
        if (x->streaming)
            http_call_stream_begin(r->call, 200, "text/event-stream");
        accept = slice_from(accept, slice_find(accept, ',') + 1);
    }
}

bool api_event(struct api_request *r, const char *event, const json_t *data)
{
    char *text = data ? json_dumps(data, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
    bool sent = http_call_stream_event(r->call, event, slice_str(text ? text : "{}"));
    text_free(text);
    return sent;
}

void api_progress(struct api_request *r, const json_t *progress)
{
    if (api_exchange_of(r)->streaming)
        api_event(r, "progress", progress);
}

static void finish(struct api_request *r, int status, const char *type, const char *event, json_t *data)
{
    if (api_exchange_of(r)->streaming) {
        api_event(r, event, data);
        http_call_stream_end(r->call);
    } else {
        char *text = data ? json_dumps(data, JSON_COMPACT | JSON_ENCODE_ANY) : NULL;
        http_call_respond(r->call, status, text ? type : NULL, slice_str(text));
        text_free(text);
    }
    json_decref(data);
    api_request_free(r);
}

void api_respond(struct api_request *r, int status, json_t *data)
{
    finish(r, admin_is_incomplete(data) ? ADMIN_INCOMPLETE_HTTP_STATUS : status, "application/json", "result", data);
}

static json_t *problem_text(const char *text)
{
    AUTO_BUF hidden = {};
    return admin_text(url_passwords_hide(slice_str(text), &hidden));
}

void api_problem(struct api_request *r, int status, const char *code, const char *hint, const char *format, ...)
{
    char detail[1024];
    FORMAT_ARGUMENTS(detail, format);
    /* With the type "about:blank", the title is the status's phrase (RFC 9457 section 4.2.1). */
    json_t *problem =
        json_pack("{s:s, s:s, s:i, s:o, s:s, s:o*}", "type", "about:blank", "title", http_reason(status), "status",
                  status, "detail", problem_text(detail), "code", code, "hint", hint ? problem_text(hint) : NULL);
    finish(r, status, "application/problem+json", "problem", problem);
}

static int status_of(int err)
{
    switch (err) {
    case ERR_DENIED:
        return 403;
    case ERR_NOTFOUND:
        return 404;
    case ERR_EXISTS:
    case ERR_CONFLICT:
    case ERR_STALE:
    case ERR_VERSION:
    case ERR_QUOTA:
    case ERR_MESSAGES:
        return 409;
    case ERR_INVALID:
    case ERR_PROTOCOL:
    case ERR_TOOBIG:
        return 422;
    case ERR_BUSY:
        return 429;
    case ERR_UNAVAILABLE:
    case ERR_TIMEOUT:
    case ERR_NOTLEADER:
    case ERR_CANCELED:
    case ERR_CLOSED:
        return 503;
    case ERR_NOSPACE:
        return 507;
    default:
        return 500;
    }
}

static void failure_respond(struct api_request *r, int err, const char *text, const char *hint, unsigned retry_after_s)
{
    int status = status_of(err);
    if ((status == 429 || status == 503) && !api_exchange_of(r)->streaming)
        http_call_add_header(r->call, "Retry-After", "%u", retry_after_s ? retry_after_s : 2);
    api_problem(r, status, err_name(err), hint, "%s", text);
}

void api_operation_failed(struct api_request *r, int err, const char *text, const char *hint)
{
    failure_respond(r, err, text, hint, 0);
}

void api_call_failed(struct api_request *r, const struct admin_client *client, int err, const char *text,
                     const char *hint)
{
    if (client->needs_login)
        api_problem(r, status_of(err), "reauthentication-required", hint, "%s", text);
    else
        failure_respond(r, err, text, hint, client->retry_after_s);
}
