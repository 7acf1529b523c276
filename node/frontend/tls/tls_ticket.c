#include "node/frontend/tls/tls_ticket.h"

#include "base/clock.h"
#include "base/err.h"
#include "base/hash.h"

#include <openssl/core_names.h>
#include <openssl/hmac.h>

/* What is made of one secret. OpenSSL gives the name 16 octets. */
struct ticket_keys {
    uint8_t name[32], cipher[32], mac[32];
};

static void derive(const struct secret *s, const char *purpose, uint8_t out[32])
{
    unsigned n = 32;
    ENSURE(HMAC(EVP_sha256(), s->key, SECRET_N, (const uint8_t *)purpose, strlen(purpose), out, &n) && n == 32);
}

static struct ticket_keys keys_of(const struct secret *s)
{
    struct ticket_keys k;
    derive(s, "TLS ticket name", k.name);
    derive(s, "TLS ticket cipher", k.cipher);
    derive(s, "TLS ticket mac", k.mac);
    return k;
}

static bool keys_set(struct ticket_keys *k, const uint8_t *iv, EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int encrypt)
{
    OSSL_PARAM p[] = {OSSL_PARAM_construct_octet_string(OSSL_MAC_PARAM_KEY, k->mac, sizeof k->mac),
                      OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, (char *)"sha256", 0),
                      OSSL_PARAM_construct_end()};
    return EVP_CipherInit_ex(cipher, EVP_aes_256_cbc(), NULL, k->cipher, iv, encrypt) == 1 &&
           EVP_MAC_CTX_set_params(mac, p) == 1;
}

/* OpenSSL's SSL_CTX_set_tlsext_ticket_key_evp_cb(3). 0: no ticket, or none that we can read; 2: read, and the client
 * gets a new one. */
static int ticket_key(SSL *ssl, unsigned char name[16], unsigned char *iv, EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac,
                      int encrypt)
{
    struct secret secrets[SECRETS_MAX];
    unsigned n = secrets_get(SSL_CTX_get_app_data(SSL_get_SSL_CTX(ssl)), clock_steady_ms(), secrets);
    if (encrypt) {
        struct ticket_keys k = keys_of(&secrets[0]);
        random_bytes(iv, EVP_MAX_IV_LENGTH);
        memcpy(name, k.name, 16);
        return keys_set(&k, iv, cipher, mac, 1) ? 1 : -1;
    }
    for (unsigned i = 0; i < n; i++) {
        struct ticket_keys k = keys_of(&secrets[i]);
        if (memcmp(name, k.name, 16) == 0)
            return keys_set(&k, iv, cipher, mac, 0) ? 2 : -1;
    }
    return 0;
}

void tls_ticket_secrets_set(SSL_CTX *ctx, struct secrets *s)
{
    SSL_CTX_set_app_data(ctx, s);
    ENSURE(SSL_CTX_set_tlsext_ticket_key_evp_cb(ctx, ticket_key) == 1);
}
