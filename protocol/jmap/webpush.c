/* Message encryption for Web Push (RFC 8291). Any thread. */
#include "protocol/jmap/webpush.h"

#include "base/auto.h"
#include "base/base64.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/trim.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

enum { DIGEST_SIZE = 32, TAG_SIZE = 16, RECORD_SIZE = 4096, LAST_RECORD = 2, UNCOMPRESSED = 4 };

/* ---- keys ---- */

/* NULL: the point is not on the curve. */
static EVP_PKEY *public_key_new(const uint8_t point[WEBPUSH_POINT_SIZE])
{
    char group[] = "P-256";
    uint8_t copy[WEBPUSH_POINT_SIZE];
    OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, group, 0),
        OSSL_PARAM_construct_octet_string(OSSL_PKEY_PARAM_PUB_KEY, memcpy(copy, point, sizeof copy), sizeof copy),
        OSSL_PARAM_construct_end()};
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
    if (!context || EVP_PKEY_fromdata_init(context) != 1 ||
        EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, params) != 1)
        ERR_clear_error();
    EVP_PKEY_CTX_free(context);
    return key;
}

static bool bytes_parse(struct slice text, uint8_t *out, size_t n)
{
    AUTO_SECRET decoded = {};
    bool is_valid = base64url_decode(trim_end(text, "="), n, &decoded) == 0 && buf_len(&decoded) == n;
    if (is_valid)
        memcpy(out, decoded.base, n);
    return is_valid;
}

bool webpush_keys_parse(struct slice p256dh, struct slice auth, struct webpush_keys *keys_r)
{
    if (!bytes_parse(p256dh, keys_r->point, WEBPUSH_POINT_SIZE) || keys_r->point[0] != UNCOMPRESSED ||
        !bytes_parse(auth, keys_r->auth, WEBPUSH_AUTH_SIZE))
        return false;
    EVP_PKEY *key = public_key_new(keys_r->point);
    bool is_valid = key != NULL;
    EVP_PKEY_free(key);
    return is_valid;
}

/* ---- derivation (section 3.4) ---- */

struct secrets {
    uint8_t shared[DIGEST_SIZE], material[DIGEST_SIZE], key[DIGEST_SIZE], nonce[DIGEST_SIZE];
};

static bool shared_derive(EVP_PKEY *own, const struct webpush_keys *to, uint8_t shared_r[DIGEST_SIZE])
{
    size_t n = DIGEST_SIZE;
    EVP_PKEY *peer = public_key_new(to->point);
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new(own, NULL);
    bool is_done = peer && context && EVP_PKEY_derive_init(context) == 1 &&
                   EVP_PKEY_derive_set_peer(context, peer) == 1 && EVP_PKEY_derive(context, shared_r, &n) == 1;
    EVP_PKEY_CTX_free(context);
    EVP_PKEY_free(peer);
    return is_done;
}

/* HKDF (RFC 5869) for one block. Its info is the label, a NUL and the context. Both salts have 16 bytes. */
static bool hkdf(const uint8_t salt[WEBPUSH_SALT_SIZE], const uint8_t secret[DIGEST_SIZE], const char *label,
                 struct slice context, uint8_t out[DIGEST_SIZE])
{
    uint8_t extracted[DIGEST_SIZE];
    AUTO_BUF info = {};
    buf_append(&info, label, strlen(label) + 1);
    buf_append_slice(&info, context);
    buf_append_byte(&info, 1);
    bool is_done = HMAC(EVP_sha256(), salt, WEBPUSH_SALT_SIZE, secret, DIGEST_SIZE, extracted, NULL) &&
                   HMAC(EVP_sha256(), extracted, DIGEST_SIZE, buf_slice(&info).p, buf_len(&info), out, NULL);
    mem_wipe(extracted, sizeof extracted);
    return is_done;
}

/* ---- encryption ---- */

static bool record_write(const struct secrets *s, struct slice plain, struct buf *out)
{
    int n;
    uint8_t *to = buf_reserve(out, plain.n + 1 + TAG_SIZE);
    EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
    bool is_done = cipher && EVP_EncryptInit_ex(cipher, EVP_aes_128_gcm(), NULL, s->key, s->nonce) == 1 &&
                   EVP_EncryptUpdate(cipher, to, &n, plain.p, (int)plain.n) == 1 &&
                   EVP_EncryptUpdate(cipher, to + plain.n, &n, &(uint8_t){LAST_RECORD}, 1) == 1 &&
                   EVP_EncryptFinal_ex(cipher, to + plain.n + 1, &n) == 1 &&
                   EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_GCM_GET_TAG, TAG_SIZE, to + plain.n + 1) == 1;
    EVP_CIPHER_CTX_free(cipher);
    if (is_done)
        buf_commit(out, plain.n + 1 + TAG_SIZE);
    return is_done;
}

bool webpush_encrypt_with(const struct webpush_keys *to, EVP_PKEY *own, const uint8_t salt[WEBPUSH_SALT_SIZE],
                          struct slice plain, struct buf *out)
{
    struct secrets s;
    uint8_t points[2][WEBPUSH_POINT_SIZE], record_size[4];
    size_t n = 0;
    memcpy(points[0], to->point, WEBPUSH_POINT_SIZE);
    bool is_done = plain.n <= WEBPUSH_PLAIN_MAX &&
                   EVP_PKEY_get_octet_string_param(own, OSSL_PKEY_PARAM_ENCODED_PUBLIC_KEY, points[1],
                                                   WEBPUSH_POINT_SIZE, &n) == 1 &&
                   n == WEBPUSH_POINT_SIZE && shared_derive(own, to, s.shared) &&
                   hkdf(to->auth, s.shared, "WebPush: info", slice_make(points, sizeof points), s.material) &&
                   hkdf(salt, s.material, "Content-Encoding: aes128gcm", (struct slice){0}, s.key) &&
                   hkdf(salt, s.material, "Content-Encoding: nonce", (struct slice){0}, s.nonce);
    if (is_done) {
        put_be32(record_size, RECORD_SIZE);
        buf_append(out, salt, WEBPUSH_SALT_SIZE);
        buf_append(out, record_size, sizeof record_size);
        buf_append_byte(out, WEBPUSH_POINT_SIZE);
        buf_append(out, points[1], WEBPUSH_POINT_SIZE);
        is_done = record_write(&s, plain, out);
    }
    mem_wipe(&s, sizeof s);
    ERR_clear_error();
    return is_done;
}

bool webpush_encrypt(const struct webpush_keys *to, struct slice plain, struct buf *out)
{
    uint8_t salt[WEBPUSH_SALT_SIZE];
    EVP_PKEY *own = EVP_EC_gen("P-256");
    random_bytes(salt, sizeof salt);
    bool is_done = own && webpush_encrypt_with(to, own, salt, plain, out);
    EVP_PKEY_free(own);
    return is_done;
}
