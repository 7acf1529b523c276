/* The encryption of a backup's objects. Pure.
 *
 * Each object has its own key: HMAC-SHA-256 of "merlion backup 1", a NUL and the object's context, under a storage key.
 * The plaintext is cut into blocks of CIPHER_BLOCK bytes, of which only the last may be shorter. Each is encrypted with
 * AES-256-GCM and followed by its tag. The nonce is the block's index: 12 bytes, little-endian. */
#ifndef STORE_BACKUP_CIPHER_H
#define STORE_BACKUP_CIPHER_H

#include "base/buf.h"
#include "store/backup.h"

enum { CIPHER_BLOCK = 64 << 10, CIPHER_TAG = 16, CIPHER_STORED_BLOCK = CIPHER_BLOCK + CIPHER_TAG };

struct cipher {
    uint8_t key[BACKUP_KEY_SIZE]; /* the caller wipes it */
};

/* A context must never be used for two different plaintexts. */
void cipher_init(struct cipher *c, const uint8_t storage_key[BACKUP_KEY_SIZE], struct slice context);
uint64_t cipher_stored_size(uint64_t plain_size);
/* Appends a whole object. */
void cipher_encrypt(const struct cipher *c, struct slice plain, struct buf *out);
/* Appends the plaintext of consecutive blocks, from the one with index `first`. False, with nothing appended, if one of
 * them fails authentication. */
bool cipher_decrypt(const struct cipher *c, uint64_t first, struct slice stored, struct buf *out);

#endif
