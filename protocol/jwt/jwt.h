/* JSON Web Tokens (RFC 7519) in the compact JWS form (RFC 7515), and the key sets that verify them (RFC 7517). Pure; any thread.
 *
 * Only asymmetric signatures are supported: RS*, PS*, ES* (RFC 7518) and Ed25519 (RFC 8037). Keys come from the caller's key set
 * alone: the header parameters jwk, jku, x5c and x5u are ignored. */
#ifndef PROTOCOL_JWT_JWT_H
#define PROTOCOL_JWT_JWT_H

#include "base/buf.h"
#include "base/err.h"

#include <jansson.h>

enum {
    JWT_BYTES_MAX = 64 * 1024,
    JWKS_KEYS_MAX = 100, /* usable keys of one set; further ones are ignored */
    JWT_KEYS_TRIED_MAX = 4,
};

struct jwt_algorithm;

struct jwt {
    json_t *header;                        /* an object */
    json_t *claims;                        /* an object; NULL if the payload is something else */
    const struct jwt_algorithm *algorithm; /* NULL: not supported */
    struct slice signed_part;              /* points into the token */
    struct buf signature;
};

/* Nothing is verified yet. Returns 0, or ERR_INVALID if the text is not a JWS; jwt_close is harmless after either. */
int jwt_parse(struct slice token, struct jwt *jwt_r);
void jwt_close(struct jwt *jwt);
/* NULL, or why the header rules the token out as an access token; a static string. */
const char *jwt_header_check(const struct jwt *jwt);
/* Parses a JSON object as tokens need it: no duplicate names, and all numbers as reals. NULL if it is none. */
json_t *jwt_object_parse(struct slice text);

struct jwks;

/* Keys that cannot verify a supported signature are skipped, so the set may be empty. NULL: the text is not a key set. */
struct jwks *jwks_parse(struct slice text);
void jwks_free(struct jwks **keys);
size_t jwks_count(const struct jwks *keys);
/* The key's id, or "" if it has none. */
const char *jwks_key_id(const struct jwks *keys, size_t index);

/* Returns 0; ERR_DENIED if the signature is wrong or not supported; ERR_NOTFOUND if a newer key set might verify it, because
 * this one lacks the token's key id, or because the token names no key. keys may be NULL. */
int jwt_verify(const struct jwt *jwt, const struct jwks *keys);

#endif
