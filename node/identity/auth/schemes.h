/* The password schemes of other servers: the syntax, the cost limits and the verification of each. Pure; any thread. */
#ifndef NODE_AUTH_SCHEMES_H
#define NODE_AUTH_SCHEMES_H

#include "base/err.h"
#include "base/slice.h"

#include <openssl/evp.h>

struct scheme;

/* A hash without its {SCHEME} prefix, after hex or base64 decoding. */
struct scheme_hash {
    const struct scheme *scheme;
    struct slice value;
};

struct scheme {
    const char *name;   /* as Dovecot spells it */
    const char *stored; /* the name in the stored hash; NULL: the value is stored without a prefix */
    size_t size;        /* bytes of the digest; 0: the value is text */
    bool salted;        /* the salt follows the digest */
    const EVP_MD *(*digest)(void);
    /* For text: 0, or ERR_INVALID with the cause. */
    int (*check)(const struct scheme_hash *h, struct err_detail *e);
    /* Only for a value that passed the check, or that has the digest's size. May take a second, so never on a loop.
     * user: the account's address. NULL for Argon2, which password.c verifies. */
    bool (*verify)(const struct scheme_hash *h, struct slice password, struct slice user);
};

/* Ignores case. NULL: unknown. */
const struct scheme *scheme_find(struct slice name);

#define SCHEME_MALFORMED "the password hash is truncated or malformed: "
#define SCHEME_UNSUPPORTED "the password hash is unsupported: "
#define SCHEME_EXPENSIVE "the password hash is too expensive to verify: "

#endif
