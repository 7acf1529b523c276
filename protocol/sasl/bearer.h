/* The client's message in the two SASL mechanisms that carry an OAuth 2 access token: OAUTHBEARER (RFC 7628) and Google's XOAUTH2.
 * Pure functions; any thread. */
#ifndef SASL_BEARER_H
#define SASL_BEARER_H

#include "base/slice.h"

struct sasl_bearer {
    struct slice user; /* empty: the client gave no name; at most SASL_USER_MAX bytes, without control characters */
    struct slice
        token; /* empty: the client asks for the error challenge (RFC 7628 4.3); at most SASL_TOKEN_MAX bytes */
};

/* Both take a message that is already decoded from base64, and return 0 or ERR_INVALID. The results point into the message.
 * sasl_oauthbearer_parse unescapes the user name in place. */
int sasl_oauthbearer_parse(uint8_t *message, size_t n, struct sasl_bearer *bearer_r);
int sasl_xoauth2_parse(struct slice message, struct sasl_bearer *bearer_r);

#endif
