#include "node/delivery/fingerprint.h"

#include "base/err.h"

#include <limits.h>
#include <openssl/evp.h>
#include <pthread.h>

enum { NONCE_SIZE = 12, TAG_SIZE = 16 };

static EVP_CIPHER *cipher; /* fetched once: a look-up by name costs as much as a small message */

static void cipher_fetch(void)
{
    cipher = EVP_CIPHER_fetch(NULL, "AES-256-GCM", NULL);
}

void fingerprint_key_set(struct fingerprint *f, const uint8_t key[FINGERPRINT_KEY_SIZE])
{
    static const uint8_t nonce[NONCE_SIZE];
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, cipher_fetch);
    f->gmac = EVP_CIPHER_CTX_new();
    ENSURE(cipher && f->gmac && EVP_EncryptInit_ex(f->gmac, cipher, NULL, key, nonce) == 1);
}

void fingerprint_feed(struct fingerprint *f, struct slice bytes)
{
    int n;
    if (!f->gmac)
        body_hasher_feed(&f->sha256, bytes);
    else if (bytes.n > 0) /* GMAC is GCM with associated data only */
        ENSURE(bytes.n <= INT_MAX && EVP_EncryptUpdate(f->gmac, NULL, &n, bytes.p, (int)bytes.n) == 1);
}

struct body_hash fingerprint_end(struct fingerprint *f)
{
    struct body_hash digest = {0};
    int n;
    if (!f->gmac)
        return body_hasher_end(&f->sha256);
    ENSURE(EVP_EncryptFinal_ex(f->gmac, digest.b, &n) == 1 &&
           EVP_CIPHER_CTX_ctrl(f->gmac, EVP_CTRL_GCM_GET_TAG, TAG_SIZE, digest.b) == 1);
    fingerprint_close(f);
    return digest;
}

void fingerprint_close(struct fingerprint *f)
{
    body_hasher_drop(&f->sha256);
    EVP_CIPHER_CTX_free(f->gmac);
    f->gmac = NULL;
}
