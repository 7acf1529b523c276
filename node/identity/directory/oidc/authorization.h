/* The two steps of a browser's login at a provider: the authorization code flow (OpenID Connect Core 3.1) with PKCE (RFC 7636).
 * No state is kept between them, so they may run on different nodes. */
#ifndef NODE_DIRECTORY_OIDC_AUTHORIZATION_H
#define NODE_DIRECTORY_OIDC_AUTHORIZATION_H

#include "base/buf.h"
#include "node/identity/directory/credential.h"

struct provider;

/* The caller's, with all that it points to, until check.task runs. */
struct oidc_authorization {
    /* secret: empty for the first step; for the second, the authorization code. account: who must have logged in, or 0 for any user
     * of the domain. status is also ERR_NOTFOUND: the domain has no provider with a client id. */
    struct credential_check check;
    /* The same in both steps. */
    const char *domain; /* a primary domain */
    const char *redirect_uri, *nonce, *verifier;
    int64_t
        authenticated_since_s; /* the user must authenticate after this time; 0: a session at the provider will do */
    /* The first step. */
    const char *state, *login_hint;
    struct buf url; /* result: where to send the browser. The caller's to close */
    /* The second step. */
    const char *issuer; /* as the response names it (RFC 9207); NULL: it does not */
};

/* Any thread. */
void oidc_authorization_run(struct oidc_service *service, struct oidc_authorization *a);

/* ---- for service.c ---- */

/* OIDC thread. */
void authorization_begin(struct provider *p, struct oidc_authorization *a);
void authorization_end(struct oidc_authorization *a, int status, const char *reason);

#endif
