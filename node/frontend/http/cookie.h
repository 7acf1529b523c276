/* The cookie of a web login, and the checks against cross-site request forgery, for handlers outside the API. Any thread. */
#ifndef NODE_HTTP_API_COOKIE_H
#define NODE_HTTP_API_COOKIE_H

#include "node/identity/auth/web_login.h"
#include "node/frontend/http/call.h"

/* The value of one of the request's cookies; empty if there is none. */
struct slice session_cookie_value(const struct http_call *call, const char *name);
bool cookie_is_present(const struct http_call *call);
/* Finds the valid login of the request's cookie. Returns its account, or 0. */
uint64_t cookie_login_find(const struct http_call *call, struct store_view *v, int64_t cluster_ms,
                           struct web_login *login_r);
bool cookie_csrf_is_present(const struct http_call *call); /* and well-formed */
bool cookie_csrf_matches(const struct http_call *call, const struct web_login *login);
/* Does the browser say that a page of another origin has sent the request? */
bool cookie_is_cross_origin(const struct http_call *call);

#endif
