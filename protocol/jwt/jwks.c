/* JSON Web Key Sets (RFC 7517) with RSA and EC keys (RFC 7518 section 6) and Ed25519 keys (RFC 8037). */
#include "protocol/jwt/internal.h"

#include "base/base64.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/trim.h"

#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/param_build.h>

/* The upper limits bound the cost of one verification. */
enum { RSA_BITS_MIN = 2048, RSA_BITS_MAX = 8192, RSA_EXPONENT_BITS_MAX = 64, NUMBER_BYTES_MAX = RSA_BITS_MAX / 8 + 1 };

static const struct {
    const char *name;
    size_t size;
} curves[] = {[JWK_P256] = {"P-256", 32},
              [JWK_P384] = {"P-384", 48},
              [JWK_P521] = {"P-521", 66},
              [JWK_ED25519] = {"Ed25519", 32}};

size_t jwk_coordinate_size(enum jwk_type type)
{
    return curves[type].size;
}

/* Appends the member's bytes and returns their number; 0 if it is malformed. Padding is tolerated. */
static size_t bytes_read(const json_t *jwk, const char *name, struct buf *out)
{
    struct slice text = trim_end(json_get_slice(jwk, name), "=");
    size_t before = buf_len(out);
    return base64url_decode(text, NUMBER_BYTES_MAX, out) == 0 ? buf_len(out) - before : 0;
}

static BIGNUM *number_read(const json_t *jwk, const char *name, int bits_min, int bits_max)
{
    AUTO_BUF bytes = {};
    BIGNUM *n = bytes_read(jwk, name, &bytes) ? BN_bin2bn(buf_slice(&bytes).p, (int)buf_len(&bytes), NULL) : NULL;
    if (n && BN_is_odd(n) && BN_num_bits(n) >= bits_min && BN_num_bits(n) <= bits_max)
        return n;
    BN_free(n);
    return NULL;
}

static EVP_PKEY *key_build(const char *type, OSSL_PARAM_BLD *builder)
{
    EVP_PKEY *key = NULL;
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(builder);
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    if (params && context && EVP_PKEY_fromdata_init(context) == 1)
        EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, params);
    EVP_PKEY_CTX_free(context);
    OSSL_PARAM_free(params);
    return key;
}

static EVP_PKEY *rsa_read(const json_t *jwk, OSSL_PARAM_BLD *builder)
{
    BIGNUM *n = number_read(jwk, "n", RSA_BITS_MIN, RSA_BITS_MAX);
    BIGNUM *e = number_read(jwk, "e", 2, RSA_EXPONENT_BITS_MAX);
    bool complete = n && e && OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_N, n) == 1 &&
                    OSSL_PARAM_BLD_push_BN(builder, OSSL_PKEY_PARAM_RSA_E, e) == 1;
    EVP_PKEY *key = complete ? key_build("RSA", builder) : NULL;
    BN_free(n);
    BN_free(e);
    return key;
}

/* OpenSSL rejects a point that is not on the curve. */
static EVP_PKEY *ec_read(const json_t *jwk, enum jwk_type type, OSSL_PARAM_BLD *builder)
{
    enum { UNCOMPRESSED = 4 };
    AUTO_BUF point = {};
    buf_append_byte(&point, UNCOMPRESSED);
    bool complete =
        bytes_read(jwk, "x", &point) == curves[type].size && bytes_read(jwk, "y", &point) == curves[type].size &&
        OSSL_PARAM_BLD_push_utf8_string(builder, OSSL_PKEY_PARAM_GROUP_NAME, curves[type].name, 0) == 1 &&
        OSSL_PARAM_BLD_push_octet_string(builder, OSSL_PKEY_PARAM_PUB_KEY, buf_slice(&point).p, buf_len(&point)) == 1;
    return complete ? key_build("EC", builder) : NULL;
}

static EVP_PKEY *ed25519_read(const json_t *jwk)
{
    AUTO_BUF x = {};
    return bytes_read(jwk, "x", &x) == curves[JWK_ED25519].size
               ? EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, buf_slice(&x).p, buf_len(&x))
               : NULL;
}

static bool type_read(const json_t *jwk, enum jwk_type *type_r)
{
    *type_r = JWK_RSA;
    for (enum jwk_type type = JWK_P256; type <= JWK_ED25519; type++)
        if (json_member_is(jwk, "kty", type == JWK_ED25519 ? "OKP" : "EC") &&
            json_member_is(jwk, "crv", curves[type].name))
            *type_r = type;
    return *type_r != JWK_RSA || json_member_is(jwk, "kty", "RSA");
}

static bool is_for_signatures(const json_t *jwk)
{
    const json_t *operations = json_object_get(jwk, "key_ops");
    return (!json_object_get(jwk, "use") || json_member_is(jwk, "use", "sig")) &&
           (!operations || array_has(operations, "verify"));
}

static bool key_read(const json_t *jwk, struct jwk *key_r)
{
    key_r->algorithm = jwt_algorithm_find(json_get_string(jwk, "alg"));
    if (!is_for_signatures(jwk) || !type_read(jwk, &key_r->type) || (json_object_get(jwk, "alg") && !key_r->algorithm))
        return false;
    OSSL_PARAM_BLD *builder = OSSL_PARAM_BLD_new();
    ENSURE(builder);
    if (key_r->type == JWK_RSA)
        key_r->key = rsa_read(jwk, builder);
    else
        key_r->key = key_r->type == JWK_ED25519 ? ed25519_read(jwk) : ec_read(jwk, key_r->type, builder);
    OSSL_PARAM_BLD_free(builder);
    ERR_clear_error();
    if (key_r->key)
        key_r->id = mem_strndup(json_get_slice(jwk, "kid"));
    return key_r->key != NULL;
}

struct jwks *jwks_parse(struct slice text)
{
    json_auto_t *root = jwt_object_parse(text);
    const json_t *list = json_object_get(root, "keys");
    struct jwks *keys = json_is_array(list) ? mem_zalloc(sizeof *keys) : NULL;
    for (size_t i = 0; keys && i < json_array_size(list) && keys->count < JWKS_KEYS_MAX; i++)
        keys->count += key_read(json_array_get(list, i), &keys->keys[keys->count]);
    return keys;
}

void jwks_free(struct jwks **keys)
{
    for (size_t i = 0; i < jwks_count(*keys); i++) {
        EVP_PKEY_free((*keys)->keys[i].key);
        mem_free((*keys)->keys[i].id);
    }
    mem_free(PTR_TAKE(*keys));
}

size_t jwks_count(const struct jwks *keys)
{
    return keys ? keys->count : 0;
}

const char *jwks_key_id(const struct jwks *keys, size_t index)
{
    return keys->keys[index].id;
}
