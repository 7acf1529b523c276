#include "node/frontend/http/cookie.h"

#include "node/identity/auth/networks.h"
#include "node/identity/auth/routed_secret.h"
#include "protocol/http/request.h"

#include <openssl/crypto.h>

struct slice session_cookie_value(const struct http_call *call, const char *name)
{
    return http_cookie_find(http_call_header(call, "Cookie"), name);
}

static bool cookie_read(const struct http_call *call, struct web_cookie *cookie_r)
{
    return web_cookie_parse(routed_secret_value(session_cookie_value(call, SESSION_COOKIE)), cookie_r);
}

bool cookie_is_present(const struct http_call *call)
{
    struct web_cookie cookie;
    return cookie_read(call, &cookie);
}

uint64_t cookie_login_find(const struct http_call *call, struct store_view *v, int64_t cluster_ms,
                           struct web_login *login_r)
{
    struct web_cookie cookie;
    struct web_logins list;
    struct store_account account;
    if (!cookie_read(call, &cookie))
        return 0;
    web_logins_get(v, cookie.account, cluster_ms, &list);
    const struct web_login *found = web_logins_find_cookie(&list, &cookie);
    if (!found || store_account_get(v, cookie.account, &account) != 0 ||
        !account_allows_client(v, &account, NETWORKS_WEB, slice_str(call->client)))
        return 0;
    *login_r = *found;
    return cookie.account;
}

static bool csrf_read(const struct http_call *call, uint8_t csrf_r[WEB_CSRF_SIZE])
{
    struct slice text = http_call_header(call, "X-CSRF-Token");
    return text.n == 2 * (size_t)WEB_CSRF_SIZE && hex_decode(text, csrf_r, WEB_CSRF_SIZE) == 0;
}

bool cookie_csrf_is_present(const struct http_call *call)
{
    uint8_t csrf[WEB_CSRF_SIZE];
    return csrf_read(call, csrf);
}

bool cookie_csrf_matches(const struct http_call *call, const struct web_login *login)
{
    uint8_t csrf[WEB_CSRF_SIZE];
    return csrf_read(call, csrf) && CRYPTO_memcmp(csrf, login->csrf, sizeof csrf) == 0;
}

bool cookie_is_cross_origin(const struct http_call *call)
{
    struct slice site = http_call_header(call, "Sec-Fetch-Site");
    struct slice origin = http_call_header(call, "Origin");
    if (site.n)
        return !slice_eq(site, SLICE_LITERAL("same-origin")) && !slice_eq(site, SLICE_LITERAL("none"));
    struct slice authority = slice_from(origin, slice_find(origin, ':') + sizeof "://" - 1);
    return origin.n && (authority.n == 0 || !slice_ieq(authority, http_call_header(call, "Host")));
}
