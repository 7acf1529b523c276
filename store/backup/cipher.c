#include "store/backup/cipher.h"

#include "base/gcm.h"

#include <openssl/hmac.h>

_Static_assert((int)CIPHER_TAG == (int)GCM_TAG_SIZE, "a block ends with a whole tag");

void cipher_init(struct cipher *c, const uint8_t storage_key[BACKUP_KEY_SIZE], struct slice context)
{
    static const char label[] = "merlion backup 1";
    AUTO_BUF input = {};
    buf_append(&input, label, sizeof label);
    buf_append_slice(&input, context);
    ENSURE(HMAC(EVP_sha256(), storage_key, BACKUP_KEY_SIZE, buf_slice(&input).p, buf_len(&input), c->key, NULL));
}

uint64_t cipher_stored_size(uint64_t plain_size)
{
    return plain_size + (plain_size + CIPHER_BLOCK - 1) / CIPHER_BLOCK * CIPHER_TAG;
}

void cipher_encrypt(const struct cipher *c, struct slice plain, struct buf *out)
{
    struct gcm g;
    uint8_t *to = buf_reserve(out, cipher_stored_size(plain.n));
    buf_commit(out, cipher_stored_size(plain.n));
    gcm_init(&g, c->key, GCM_ENCRYPT);
    for (uint64_t index = 0; plain.n; index++) {
        struct slice block = slice_first(plain, CIPHER_BLOCK);
        gcm_begin_numbered(&g, index);
        gcm_encrypt(&g, block, to);
        gcm_tag(&g, to + block.n);
        to += block.n + CIPHER_TAG;
        plain = slice_from(plain, block.n);
    }
    gcm_close(&g);
}

bool cipher_decrypt(const struct cipher *c, uint64_t first, struct slice stored, struct buf *out)
{
    struct gcm g;
    size_t before = buf_len(out);
    bool authentic = true;
    gcm_init(&g, c->key, GCM_DECRYPT);
    for (uint64_t index = first; stored.n && authentic; index++) {
        struct slice block = slice_first(stored, CIPHER_STORED_BLOCK);
        gcm_begin_numbered(&g, index);
        authentic = block.n > CIPHER_TAG && gcm_decrypt(&g, block, buf_reserve(out, block.n - CIPHER_TAG));
        if (authentic)
            buf_commit(out, block.n - CIPHER_TAG);
        else
            buf_truncate(out, before);
        stored = slice_from(stored, block.n);
    }
    gcm_close(&g);
    return authentic;
}
