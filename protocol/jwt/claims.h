/* Validation of an access token's claims (RFC 7519 4.1, RFC 9068 section 4), whether they come from the token or from its
 * provider. Pure; any thread. */
#ifndef PROTOCOL_JWT_CLAIMS_H
#define PROTOCOL_JWT_CLAIMS_H

#include "protocol/jwt/jwt.h"

enum { CLAIMS_CLOCK_SKEW_S = 60 }; /* tolerated for nbf; exp is exact */

enum claims_source {
    CLAIMS_JWT,           /* iss, aud and exp are required */
    CLAIMS_INTROSPECTION, /* RFC 7662 2.2: active is required, iss and exp are optional, client_id stands in for aud */
    CLAIMS_TOKENINFO,     /* Google's substitute for introspection: no iss, and all values are strings */
};

struct claims_policy {
    const char *issuer;
    const json_t *audiences; /* an array of strings: the token needs one of them */
    const char *scope;       /* NULL: any */
    const char *user_claim;
};

struct claims_result {
    const char *user;   /* points into the claims */
    int64_t lifetime_s; /* what remains; INT32_MAX if the token does not expire */
    bool lacks_user;    /* the only reason for the refusal is that no claim names the user */
    const char *claim;  /* after a refusal: the claim that caused it */
};

/* NULL if the claims are acceptable at the time now_s; otherwise why not, as a static string. */
const char *claims_check(const json_t *claims, enum claims_source source, const struct claims_policy *policy,
                         int64_t now_s, struct claims_result *result_r);

/* Copies the user claim and email_verified from a UserInfo response into a token's claims. False, without a change: the two do not
 * have the same `sub` (OpenID Connect Core 5.3.2). */
bool claims_add_userinfo(json_t *claims, const json_t *userinfo, const char *user_claim);

#endif
