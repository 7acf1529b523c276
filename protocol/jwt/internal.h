/* What signature verification and the key set parser share. */
#ifndef PROTOCOL_JWT_INTERNAL_H
#define PROTOCOL_JWT_INTERNAL_H

#include "base/json_string.h"
#include "protocol/jwt/jwt.h"

#include <openssl/evp.h>

enum jwk_type { JWK_RSA, JWK_P256, JWK_P384, JWK_P521, JWK_ED25519 };

struct jwt_algorithm {
    const char *name;
    const char *digest; /* NULL: the signature scheme has its own */
    enum jwk_type key_type;
    bool pss;
};
/* NULL: not supported, or name is NULL. */
const struct jwt_algorithm *jwt_algorithm_find(const char *name);

struct jwk {
    char *id;
    enum jwk_type type;
    const struct jwt_algorithm *algorithm; /* NULL: any of its type */
    EVP_PKEY *key;
};

struct jwks {
    size_t count;
    struct jwk keys[JWKS_KEYS_MAX];
};

/* The size of a curve's coordinates, and of each half of its signatures, in bytes. */
size_t jwk_coordinate_size(enum jwk_type type);

static inline bool array_has(const json_t *array, const char *value)
{
    for (size_t i = 0; i < json_array_size(array); i++) {
        const char *text = json_string_value(json_array_get(array, i));
        if (text && strcmp(text, value) == 0)
            return true;
    }
    return false;
}

#endif
