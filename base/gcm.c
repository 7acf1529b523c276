#include "base/gcm.h"

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"

#include <limits.h>
#include <openssl/evp.h>
#include <pthread.h>

static EVP_CIPHER *cipher; /* fetched once: a lookup by name costs as much as a small message */

static void cipher_fetch(void)
{
    cipher = EVP_CIPHER_fetch(NULL, "AES-256-GCM", NULL);
}

void gcm_init(struct gcm *g, const uint8_t key[GCM_KEY_SIZE], enum gcm_direction direction)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, cipher_fetch);
    g->context = EVP_CIPHER_CTX_new();
    if (!cipher || !g->context || !EVP_CipherInit_ex(g->context, cipher, NULL, key, NULL, direction == GCM_ENCRYPT))
        mem_lacking(0);
}

void gcm_close(struct gcm *g)
{
    EVP_CIPHER_CTX_free(g->context);
    g->context = NULL;
}

void gcm_begin(struct gcm *g, const uint8_t nonce[GCM_NONCE_SIZE])
{
    ENSURE(EVP_CipherInit_ex(g->context, NULL, NULL, NULL, nonce, -1) == 1);
}

void gcm_begin_numbered(struct gcm *g, uint64_t number)
{
    uint8_t nonce[GCM_NONCE_SIZE] = {0};
    put_le64(nonce, number);
    gcm_begin(g, nonce);
}

/* out NULL: associated data. */
static void update(struct gcm *g, struct slice in, uint8_t *out)
{
    int n;
    if (in.n > 0) /* OpenSSL takes a NULL input for the end of the message */
        ENSURE(in.n <= INT_MAX && EVP_CipherUpdate(g->context, out, &n, in.p, (int)in.n) == 1);
}

void gcm_authenticate(struct gcm *g, struct slice data)
{
    update(g, data, NULL);
}

void gcm_encrypt(struct gcm *g, struct slice plain, uint8_t *out)
{
    update(g, plain, out);
}

void gcm_tag(struct gcm *g, uint8_t tag_r[GCM_TAG_SIZE])
{
    int n;
    ENSURE(EVP_CipherFinal_ex(g->context, tag_r, &n) == 1 &&
           EVP_CIPHER_CTX_ctrl(g->context, EVP_CTRL_GCM_GET_TAG, GCM_TAG_SIZE, tag_r) == 1);
}

bool gcm_decrypt(struct gcm *g, struct slice sealed, uint8_t *out)
{
    uint8_t tag[GCM_TAG_SIZE];
    int n;
    if (sealed.n < sizeof tag)
        return false;
    size_t size = sealed.n - sizeof tag;
    memcpy(tag, sealed.p + size, sizeof tag);
    update(g, slice_first(sealed, size), out);
    return EVP_CIPHER_CTX_ctrl(g->context, EVP_CTRL_GCM_SET_TAG, GCM_TAG_SIZE, tag) == 1 &&
           EVP_CipherFinal_ex(g->context, out + size, &n) == 1;
}
