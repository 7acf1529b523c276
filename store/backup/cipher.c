#include "store/backup/cipher.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

enum { NONCE_SIZE = 12 };

void cipher_init(struct cipher *c, const uint8_t storage_key[BACKUP_KEY_SIZE], struct slice context)
{
    static const char label[] = "merlion backup 1";
    struct buf input = {0};
    buf_append(&input, label, sizeof label);
    buf_append_slice(&input, context);
    ENSURE(HMAC(EVP_sha256(), storage_key, BACKUP_KEY_SIZE, buf_slice(&input).p, buf_len(&input), c->key, NULL));
    buf_close(&input);
}

uint64_t cipher_stored_size(uint64_t plain_size)
{
    return plain_size + (plain_size + CIPHER_BLOCK - 1) / CIPHER_BLOCK * CIPHER_TAG;
}

static EVP_CIPHER_CTX *block_begin(const struct cipher *c, uint64_t index, bool encrypt)
{
    uint8_t nonce[NONCE_SIZE] = {0};
    put_le64(nonce, index);
    EVP_CIPHER_CTX *context = EVP_CIPHER_CTX_new();
    ENSURE(context && EVP_CipherInit_ex(context, EVP_aes_256_gcm(), NULL, c->key, nonce, encrypt) == 1);
    return context;
}

void cipher_encrypt(const struct cipher *c, struct slice plain, struct buf *out)
{
    uint8_t *to = buf_reserve(out, cipher_stored_size(plain.n));
    buf_commit(out, cipher_stored_size(plain.n));
    for (uint64_t index = 0; plain.n; index++) {
        size_t size = plain.n < CIPHER_BLOCK ? plain.n : CIPHER_BLOCK;
        EVP_CIPHER_CTX *context = block_begin(c, index, true);
        int n;
        ENSURE(EVP_EncryptUpdate(context, to, &n, plain.p, (int)size) == 1 &&
               EVP_EncryptFinal_ex(context, to + size, &n) == 1 &&
               EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG, CIPHER_TAG, to + size) == 1);
        EVP_CIPHER_CTX_free(context);
        to += size + CIPHER_TAG;
        plain = slice_from(plain, size);
    }
}

static bool block_decrypt(const struct cipher *c, uint64_t index, struct slice stored, struct buf *out)
{
    uint8_t tag[CIPHER_TAG];
    int n;
    if (stored.n <= CIPHER_TAG)
        return false;
    size_t size = stored.n - CIPHER_TAG;
    uint8_t *to = buf_reserve(out, size);
    memcpy(tag, stored.p + size, sizeof tag);
    EVP_CIPHER_CTX *context = block_begin(c, index, false);
    bool authentic = EVP_DecryptUpdate(context, to, &n, stored.p, (int)size) == 1 &&
                     EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_SET_TAG, CIPHER_TAG, tag) == 1 &&
                     EVP_DecryptFinal_ex(context, to + size, &n) == 1;
    EVP_CIPHER_CTX_free(context);
    if (authentic)
        buf_commit(out, size);
    return authentic;
}

bool cipher_decrypt(const struct cipher *c, uint64_t first, struct slice stored, struct buf *out)
{
    size_t before = buf_len(out);
    for (uint64_t index = first; stored.n; index++) {
        size_t size = stored.n < CIPHER_STORED_BLOCK ? stored.n : CIPHER_STORED_BLOCK;
        if (!block_decrypt(c, index, slice_first(stored, size), out)) {
            buf_truncate(out, before);
            return false;
        }
        stored = slice_from(stored, size);
    }
    return true;
}
