/* Parsing and signature verification of a compact JWS (RFC 7515 sections 5.2 and 7.1). */
#include "protocol/jwt/internal.h"

#include "base/base64.h"
#include "base/json.h"
#include "base/text.h"

#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/rsa.h>

static const struct jwt_algorithm algorithms[] = {
    {"RS256", "SHA256", JWK_RSA, false},  {"RS384", "SHA384", JWK_RSA, false},   {"RS512", "SHA512", JWK_RSA, false},
    {"PS256", "SHA256", JWK_RSA, true},   {"PS384", "SHA384", JWK_RSA, true},    {"PS512", "SHA512", JWK_RSA, true},
    {"ES256", "SHA256", JWK_P256, false}, {"ES384", "SHA384", JWK_P384, false},  {"ES512", "SHA512", JWK_P521, false},
    {"EdDSA", NULL, JWK_ED25519, false},  {"Ed25519", NULL, JWK_ED25519, false},
};

const struct jwt_algorithm *jwt_algorithm_find(const char *name)
{
    for (size_t i = 0; name && i < sizeof algorithms / sizeof algorithms[0]; i++)
        if (strcmp(algorithms[i].name, name) == 0)
            return &algorithms[i];
    return NULL;
}

json_t *jwt_object_parse(struct slice text)
{
    json_auto_t *value = json_parse(text, JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL);
    return json_is_object(value) ? json_incref(value) : NULL;
}

static json_t *part_parse(struct slice part)
{
    AUTO_BUF text = {};
    return base64url_decode(part, JWT_BYTES_MAX, &text) == 0 ? jwt_object_parse(buf_slice(&text)) : NULL;
}

/* BASE64URL(header) "." BASE64URL(payload) "." BASE64URL(signature) */
int jwt_parse(struct slice token, struct jwt *jwt_r)
{
    *jwt_r = (struct jwt){0};
    struct slice header = slice_first(token, slice_find(token, '.'));
    struct slice rest = slice_from(token, header.n + 1);
    struct slice payload = slice_first(rest, slice_find(rest, '.'));
    if (token.n > JWT_BYTES_MAX || payload.n == rest.n)
        return ERR_INVALID;
    jwt_r->header = part_parse(header);
    if (!jwt_r->header || base64url_decode(slice_from(rest, payload.n + 1), JWT_BYTES_MAX, &jwt_r->signature) != 0) {
        jwt_close(jwt_r);
        return ERR_INVALID;
    }
    jwt_r->claims = part_parse(payload);
    jwt_r->algorithm = jwt_algorithm_find(json_get_string(jwt_r->header, "alg"));
    jwt_r->signed_part = slice_first(token, header.n + 1 + payload.n);
    return 0;
}

void jwt_close(struct jwt *jwt)
{
    json_decref(jwt->header);
    json_decref(jwt->claims);
    buf_wipe(&jwt->signature);
    *jwt = (struct jwt){0};
}

/* RFC 9068 2.1, and the generic types that most providers use instead. */
static bool is_access_token_type(struct slice type)
{
    (void)slice_iskip(&type, "application/");
    return words_have("at+jwt jwt jose", type);
}

const char *jwt_header_check(const struct jwt *jwt)
{
    const json_t *type = json_object_get(jwt->header, "typ");
    if (!jwt->algorithm)
        return "the token's signature algorithm is not allowed";
    if (json_object_get(jwt->header, "crit"))
        return "the token requires an unsupported extension";
    if (type && !is_access_token_type(slice_str(json_string_value(type))))
        return "the token is not an access token";
    return jwt->claims ? NULL : "the token's claims are malformed";
}

/* JWS concatenates r and s (RFC 7518 3.4); OpenSSL expects DER. */
static bool ecdsa_to_der(struct slice signature, size_t half, struct buf *out)
{
    if (signature.n != 2 * half)
        return false;
    ECDSA_SIG *pair = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(signature.p, (int)half, NULL);
    BIGNUM *s = BN_bin2bn(signature.p + half, (int)half, NULL);
    ENSURE(pair && r && s && ECDSA_SIG_set0(pair, r, s) == 1);
    unsigned char *der = NULL;
    int n = i2d_ECDSA_SIG(pair, &der);
    if (n > 0)
        buf_append(out, der, (size_t)n);
    OPENSSL_free(der);
    ECDSA_SIG_free(pair);
    return n > 0;
}

static bool digest_verify(const struct jwt *jwt, const struct jwk *key, struct slice signature)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options = NULL;
    ENSURE(context);
    bool valid = EVP_DigestVerifyInit_ex(context, &options, jwt->algorithm->digest, NULL, NULL, key->key, NULL) == 1;
    if (valid && jwt->algorithm->pss)
        valid = EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) == 1 &&
                EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) == 1;
    valid = valid && EVP_DigestVerify(context, signature.p, signature.n, jwt->signed_part.p, jwt->signed_part.n) == 1;
    EVP_MD_CTX_free(context);
    ERR_clear_error(); /* TLS on this thread reads the same error queue */
    return valid;
}

static bool signature_is_valid(const struct jwt *jwt, const struct jwk *key)
{
    struct slice signature = buf_slice(&jwt->signature);
    if (key->type == JWK_RSA || key->type == JWK_ED25519)
        return signature.n > 0 && digest_verify(jwt, key, signature);
    AUTO_BUF der = {};
    return ecdsa_to_der(signature, jwk_coordinate_size(key->type), &der) && digest_verify(jwt, key, buf_slice(&der));
}

static bool key_fits(const struct jwk *key, const struct jwt_algorithm *algorithm)
{
    return key->type == algorithm->key_type && (!key->algorithm || key->algorithm == algorithm || !algorithm->digest);
}

int jwt_verify(const struct jwt *jwt, const struct jwks *keys)
{
    const char *id = json_get_string(jwt->header, "kid");
    bool id_known = false;
    unsigned tried = 0;
    if (!jwt->algorithm)
        return ERR_DENIED;
    for (size_t i = 0; i < jwks_count(keys) && tried < JWT_KEYS_TRIED_MAX; i++) {
        const struct jwk *key = &keys->keys[i];
        if (id && strcmp(id, key->id) != 0)
            continue;
        id_known = id != NULL;
        if (!key_fits(key, jwt->algorithm))
            continue;
        if (signature_is_valid(jwt, key))
            return 0;
        tried++;
    }
    return id_known ? ERR_DENIED : ERR_NOTFOUND;
}
