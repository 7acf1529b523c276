/* The secrets that browsers present without a user name: the cookie of a web login, and a one-time link. A paired cluster appends
 * a dot and the user's domain, by which any cluster can pass the request on. Pure. */
#ifndef NODE_AUTH_ROUTED_SECRET_H
#define NODE_AUTH_ROUTED_SECRET_H

#include "base/domain_part.h"

#define SESSION_COOKIE "__Host-merlion"
#define ATTEMPT_COOKIE SESSION_COOKIE "-oidc"
#define SESSION_OIDC_CALLBACK "/session/oidc/callback/" /* and the domain */
#define CALENDAR_LINK_PATH "/dav/links/"                /* and the secret; here the domain is the query */

struct routed_suffix {
    char text[256];
};

static inline struct routed_suffix routed_secret_suffix(bool is_paired, struct slice address)
{
    struct routed_suffix suffix = {""};
    struct slice domain = slice_first(domain_part(address), sizeof suffix.text - 2);
    if (is_paired && domain.n) {
        suffix.text[0] = '.';
        memcpy(suffix.text + 1, domain.p, domain.n);
    }
    return suffix;
}

static inline struct slice routed_secret_value(struct slice text)
{
    return slice_first(text, slice_find(text, '.'));
}

/* Empty if there is none. */
static inline struct slice routed_secret_domain(struct slice text)
{
    return slice_from(text, slice_find(text, '.') + 1);
}

#endif
