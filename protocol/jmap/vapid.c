/* VAPID keys and tokens (RFC 8292). Any thread. */
#include "protocol/jmap/vapid.h"

#include "base/base64.h"
#include "base/err.h"
#include "base/es256.h"
#include "base/mem.h"
#include "base/url.h"
#include "protocol/jmap/json.h"
#include "protocol/jmap/webpush.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>

/* The seed becomes an ECPrivateKey (RFC 5915) without a public key, which OpenSSL then computes. */
static EVP_PKEY *key_new(const uint8_t seed[VAPID_SEED_SIZE])
{
    static const uint8_t head[] = {0x30, 0x31, 0x02, 0x01, 0x01, 0x04, VAPID_SEED_SIZE};
    static const uint8_t curve[] = {0xa0, 0x0a, 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07};
    uint8_t der[sizeof head + VAPID_SEED_SIZE + sizeof curve];
    const uint8_t *at = der;
    memcpy(der, head, sizeof head);
    memcpy(der + sizeof head, seed, VAPID_SEED_SIZE);
    memcpy(der + sizeof head + VAPID_SEED_SIZE, curve, sizeof curve);
    der[sizeof head] &= 0x7f; /* below the order of the curve */
    EVP_PKEY *key = d2i_PrivateKey(EVP_PKEY_EC, NULL, &at, sizeof der);
    mem_wipe(der, sizeof der);
    ENSURE(key);
    return key;
}

static void point_write(const EVP_PKEY *key, struct buf *out)
{
    uint8_t point[WEBPUSH_POINT_SIZE];
    size_t n = 0;
    ENSURE(EVP_PKEY_get_octet_string_param(key, OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY, point, sizeof point, &n) == 1);
    base64url_encode(slice_make(point, n), out);
}

void vapid_public_key(const uint8_t seed[VAPID_SEED_SIZE], struct buf *out)
{
    EVP_PKEY *key = key_new(seed);
    point_write(key, out);
    EVP_PKEY_free(key);
}

void vapid_claims(struct slice url, struct slice domain, int64_t expires_s, struct buf *out)
{
    struct url parsed;
    json_t *audience = url_parse(url, &parsed, NULL) ? json_null() : jmap_text(slice_str(parsed.origin));
    json_auto_t *claims = json_pack("{s:o, s:I, s:o*}", "aud", audience, "exp", (json_int_t)expires_s, "sub",
                                    json_sprintf("mailto:postmaster@%.*s", (int)domain.n, (const char *)domain.p));
    jmap_json_write(claims, out);
}

void vapid_authorization(const uint8_t seed[VAPID_SEED_SIZE], struct slice claims, struct buf *out)
{
    AUTO_BUF signature = {};
    EVP_PKEY *key = key_new(seed);
    buf_append_str(out, "vapid t=");
    size_t token_at = buf_len(out);
    base64url_encode(SLICE_LITERAL("{\"typ\":\"JWT\",\"alg\":\"ES256\"}"), out);
    buf_append_byte(out, '.');
    base64url_encode(claims, out);
    es256_sign(key, slice_from(buf_slice(out), token_at), &signature);
    buf_append_byte(out, '.');
    base64url_encode(buf_slice(&signature), out);
    buf_append_str(out, ", k=");
    point_write(key, out);
    EVP_PKEY_free(key);
}
