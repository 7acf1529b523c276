#include "protocol/acme/internal.h"

#include "base/base64.h"
#include "base/hash.h"
#include "base/mem.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>

enum { SIDE = 32 };

struct acme_key *acme_key_make(void)
{
    struct acme_key *k = mem_alloc(sizeof *k);
    k->pkey = EVP_EC_gen("P-256");
    ENSURE(k->pkey);
    return k;
}

struct acme_key *acme_key_make_rsa(void)
{
    struct acme_key *k = mem_alloc(sizeof *k);
    k->pkey = EVP_RSA_gen(2048);
    ENSURE(k->pkey);
    return k;
}

void acme_key_free(struct acme_key **k)
{
    if (*k)
        EVP_PKEY_free((*k)->pkey);
    mem_free(PTR_TAKE(*k));
}

void acme_key_write(const struct acme_key *k, struct buf *out)
{
    unsigned char *der = NULL;
    int n = i2d_PrivateKey(k->pkey, &der);
    ENSURE(n > 0);
    buf_append(out, der, (size_t)n);
    OPENSSL_clear_free(der, (size_t)n);
}

static int key_read(struct slice der, bool rsa_allowed, struct acme_key **k_r)
{
    const unsigned char *p = der.p;
    EVP_PKEY *pkey = d2i_AutoPrivateKey(NULL, &p, (long)der.n);
    char group[32] = "";
    bool p256 =
        pkey && EVP_PKEY_get_group_name(pkey, group, sizeof group, NULL) == 1 && strcmp(group, "prime256v1") == 0;
    if (!p256 && !(pkey && rsa_allowed && EVP_PKEY_get_base_id(pkey) == EVP_PKEY_RSA)) {
        EVP_PKEY_free(pkey);
        return ERR_INVALID;
    }
    *k_r = mem_alloc(sizeof **k_r);
    (*k_r)->pkey = pkey;
    return 0;
}

int acme_key_read(struct slice der, struct acme_key **k_r)
{
    return key_read(der, false, k_r);
}

int acme_certificate_key_read(struct slice der, struct acme_key **k_r)
{
    return key_read(der, true, k_r);
}

/* "x" or "y" of the public point. */
static void side_put(const struct acme_key *k, const char *which, struct buf *out)
{
    BIGNUM *n = NULL;
    uint8_t octets[SIDE];
    ENSURE(EVP_PKEY_get_bn_param(k->pkey, which, &n) == 1 && BN_bn2binpad(n, octets, SIDE) == SIDE);
    BN_free(n);
    base64url_encode(slice_make(octets, SIDE), out);
}

/* Its members are in the order that the thumbprint wants (RFC 7638 3.2). */
void acme_key_public(const struct acme_key *k, struct buf *out)
{
    buf_append_str(out, "{\"crv\":\"P-256\",\"kty\":\"EC\",\"x\":\"");
    side_put(k, OSSL_PKEY_PARAM_EC_PUB_X, out);
    buf_append_str(out, "\",\"y\":\"");
    side_put(k, OSSL_PKEY_PARAM_EC_PUB_Y, out);
    buf_append_str(out, "\"}");
}

void acme_key_thumbprint(const struct acme_key *k, struct buf *out)
{
    AUTO_BUF public = {};
    acme_key_public(k, &public);
    base64url_encode(slice_make(body_hash_of(buf_slice(&public)).b, BODY_HASH_SIZE), out);
}
