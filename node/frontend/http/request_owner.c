#include "node/frontend/http/request_owner.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/json.h"
#include "node/identity/auth/routed_secret.h"
#include "node/frontend/http/call.h"
#include "protocol/admin/route_args.h"
#include "protocol/autoconfig/setup.h"
#include "protocol/http/response.h"

/* The endpoints of the API that need no login, and the parameter that names the domain. */
static const struct anonymous {
    const char *method, *path, *parameter;
} anonymous[] = {
    {"POST", "/session", "address"},     {"POST", "/password", "address"},
    {"GET", "/session/oidc", "address"}, {"GET", SESSION_OIDC_CALLBACK "{domain}", "domain"},
    {"GET", "/branding", "domain"},      {"GET", "/branding/logo", "domain"},
    {"POST", "/links/show", "secret"},   {"POST", "/links/redeem", "secret"},
};

static struct slice api_path(const struct http_request *r)
{
    return slice_from(r->path, strlen(ADMIN_ROUTE_PREFIX));
}

static const struct anonymous *anonymous_find(const struct http_request *r)
{
    if (!slice_istarts(r->path, SLICE_LITERAL(ADMIN_ROUTE_PREFIX)))
        return NULL;
    for (size_t i = 0; i < sizeof anonymous / sizeof *anonymous; i++)
        if (http_request_is(r, anonymous[i].method) && route_path_matches(anonymous[i].path, api_path(r)))
            return &anonymous[i];
    return NULL;
}

bool request_owner_needs_body(const struct http_request *r)
{
    return http_request_is(r, "POST") && (anonymous_find(r) || setup_kind_of(r->path) == SETUP_OUTLOOK);
}

static struct slice cookie_of(const struct http_request *r, const char *name)
{
    return http_cookie_find(http_field_find(r->fields, "Cookie"), name);
}

/* The cookie of a login goes only to the cluster of its own domain. That of single sign-on is encrypted. */
static void cookies_write(const struct owner_search *o, const struct http_request *r, struct buf *out)
{
    struct slice login = cookie_of(r, SESSION_COOKIE);
    buf_append_str(out, "Cookie: " ATTEMPT_COOKIE "=");
    buf_append_slice(out, cookie_of(r, ATTEMPT_COOKIE));
    if (slice_eq(routed_secret_domain(login), slice_str(o->domain))) {
        buf_append_str(out, "; " SESSION_COOKIE "=");
        buf_append_slice(out, login);
    }
    buf_append_str(out, "\r\n");
}

static void by_cookie(struct owner_search *o, const struct http_request *r, struct buf *credentials)
{
    owner_search_name(o, routed_secret_domain(cookie_of(r, SESSION_COOKIE)));
    cookies_write(o, r, credentials);
}

static void by_basic(struct owner_search *o, struct slice encoded, struct buf *credentials)
{
    char user[ADDRESS_TEXT_MAX];
    AUTO_SECRET given = {};
    AUTO_SECRET completed = {};
    if (base64_decode(encoded, HTTP_HEAD_MAX, &given) == 0) {
        size_t colon = slice_find(buf_slice(&given), ':');
        owner_search_login(o, slice_first(buf_slice(&given), colon), user);
        buf_append_str(&completed, user);
        buf_append_slice(&completed, slice_from(buf_slice(&given), colon));
        buf_append_str(credentials, "Authorization: Basic ");
        base64_encode(buf_slice(&completed), credentials);
        buf_append_str(credentials, "\r\n");
    }
}

static json_t *parameters_decode(const struct anonymous *endpoint, const struct http_request *r, struct slice body)
{
    struct err_detail e;
    json_t *args = json_object();
    if (body.n && slice_istarts(http_field_find(r->fields, "Content-Type"), SLICE_LITERAL("application/json")))
        (void)route_json_decode(body, args, &e);
    else
        (void)route_form_decode(body.n ? body : r->query, false, args, &e);
    (void)route_path_decode(endpoint->path, api_path(r), args, &e);
    return args;
}

static void parameters_free(json_t *args)
{
    JSON_EACH_MEMBER(key, value, args)
        if (json_is_string(value))
            mem_wipe((void *)(uintptr_t)json_string_value(value), json_string_length(value));
    json_decref(args);
}

static void by_parameter(struct owner_search *o, const struct anonymous *endpoint, const struct http_request *r,
                         struct slice body)
{
    char user[ADDRESS_TEXT_MAX];
    json_t *args = parameters_decode(endpoint, r, body);
    struct slice value = slice_trim(json_get_slice(args, endpoint->parameter));
    if (strcmp(endpoint->parameter, "address") == 0)
        owner_search_login(o, value, user);
    else if (strcmp(endpoint->parameter, "secret") == 0)
        owner_search_name(o, routed_secret_domain(value));
    else if (value.n)
        owner_search_name(o, value);
    else
        owner_search_host(o, setup_domain_host(r->host));
    parameters_free(args);
}

/* ACME challenges stay here: node/frontend/tls/acme/shared.h answers those of paired clusters. */
static void by_setup(struct owner_search *o, const struct http_request *r, struct slice body)
{
    char address[SETUP_ADDRESS_MAX];
    enum setup_kind kind = setup_kind_of(r->path);
    if (kind == SETUP_NONE || kind == SETUP_PROOF)
        return;
    (void)(body.n ? setup_address_xml(body, address) : setup_address_query(r->query, address));
    if (address[0] && kind != SETUP_STS)
        owner_search_name(o, slice_str(address));
    else if (kind != SETUP_PAGE)
        owner_search_host(o, setup_domain_host(r->host));
}

void request_owner_find(struct owner_search *o, const struct http_request *r, struct slice body, unsigned surfaces,
                        unsigned mounted, struct buf *credentials)
{
    const struct anonymous *endpoint = anonymous_find(r);
    struct slice authorization = http_field_find(r->fields, "Authorization");
    struct slice secret = authorization;
    struct slice scheme = slice_word(&secret);
    bool is_bearer = slice_ieq(scheme, SLICE_LITERAL("Bearer"));
    bool is_mail = mounted & surfaces & HTTP_SURFACE_MAIL;
    bool is_api = mounted & surfaces & HTTP_SURFACE_ACCOUNT;
    if (!mounted) {
        by_setup(o, r, body);
    } else if (is_api && endpoint) {
        by_parameter(o, endpoint, r, body);
        cookies_write(o, r, credentials);
    } else if (is_mail && slice_istarts(r->path, SLICE_LITERAL(CALENDAR_LINK_PATH))) {
        owner_search_name(o, r->query);
    } else if (is_mail && is_bearer) {
        owner_search_token(o, slice_trim(secret));
        http_field_format(credentials, "Authorization", authorization);
    } else if (is_mail && slice_ieq(scheme, SLICE_LITERAL("Basic"))) {
        by_basic(o, slice_trim(secret), credentials);
    } else if ((is_mail && (surfaces & HTTP_SURFACE_WEBMAIL)) || (is_api && !is_bearer)) {
        by_cookie(o, r, credentials);
    }
}
