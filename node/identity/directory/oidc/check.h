/* The check of one access token or ID token against one domain's provider. OIDC thread.
 *
 *   JWT      header ─► claims ─► user ─► signature, after a refresh of the keys if its key is unknown
 *   opaque   discovery, if it is still needed ─► introspection ─► claims ─► user
 *
 * A JWT's claims come before its signature, so that a token for somebody else causes no request. If an access token is valid
 * in every other respect but does not name its user, UserInfo is asked last. */
#ifndef NODE_DIRECTORY_OIDC_CHECK_H
#define NODE_DIRECTORY_OIDC_CHECK_H

#include "node/identity/directory/credential.h"
#include "node/identity/directory/oidc/provider.h"
#include "node/core/runtime/address.h"

/* Start from all zero. */
struct token_check {
    struct credential_check *credential; /* gets the results; its task is the caller's to post */
    void (*done)(struct token_check *c); /* once; may run inside token_check_run */
    /* Set for an ID token, which must be a JWT for the domain's client id (OpenID Connect Core 3.1.3.7). */
    const char *nonce;
    int64_t authenticated_since_s; /* the earliest auth_time; 0: it is not checked */
    /* Further results, for an explanation. */
    bool is_jwt;
    char address[ADDRESS_TEXT_MAX]; /* whom the token names; "": not known */
    char evidence[300];             /* the claim that caused a refusal, with its value; "": none */
    /* Private. */
    struct provider *provider;
    struct jwt jwt;
    uint64_t account;
    int64_t expires_s, issued_s;
    json_t *nameless; /* the claims, while they lack only the user */
    struct refresh_wait wait;
    struct introspection introspection;
};

/* The first step: parses credential->secret. */
void token_check_open(struct token_check *c);
/* The primary domain whose provider must check the token, in out; ERR_NOTFOUND if there is none. It is the domain of the claimed
 * account. If the client has named none, it is the domain of the address in a JWT's user claim. */
int token_check_domain(const struct token_check *c, struct store_view *v, char out[ADDRESS_TEXT_MAX]);
void token_check_run(struct token_check *c, struct provider *p);
/* Ends the check without running it. */
void token_check_end(struct token_check *c, int status, const char *reason);
/* RFC 6750 2.1 */
bool token_is_b64token(struct slice token);

#endif
