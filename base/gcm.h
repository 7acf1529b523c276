/* AES-256-GCM (NIST SP 800-38D) with 96-bit nonces and 128-bit tags. One thread at a time.
 *
 * A struct gcm holds one key, for any number of messages. Each message is gcm_begin, then any number of gcm_authenticate, and
 * then either gcm_decrypt, or any number of gcm_encrypt and gcm_tag. No data is buffered or copied. Each slice is below 2 GiB. */
#ifndef BASE_GCM_H
#define BASE_GCM_H

#include "base/slice.h"

enum { GCM_KEY_SIZE = 32, GCM_NONCE_SIZE = 12, GCM_TAG_SIZE = 16 };
enum gcm_direction { GCM_DECRYPT, GCM_ENCRYPT };

struct gcm {
    void *context; /* NULL: closed */
};

void gcm_init(struct gcm *g, const uint8_t key[GCM_KEY_SIZE], enum gcm_direction direction);
void gcm_close(struct gcm *g); /* wipes the key; does nothing if g is all zero */

/* A nonce must never encrypt two different messages under one key. */
void gcm_begin(struct gcm *g, const uint8_t nonce[GCM_NONCE_SIZE]);
/* The nonce is a number: 12 bytes, little-endian. */
void gcm_begin_numbered(struct gcm *g, uint64_t number);
/* Adds associated data, which the tag covers but which is not encrypted. */
void gcm_authenticate(struct gcm *g, struct slice data);

/* Writes plain.n bytes. */
void gcm_encrypt(struct gcm *g, struct slice plain, uint8_t *out);
void gcm_tag(struct gcm *g, uint8_t tag_r[GCM_TAG_SIZE]);

/* sealed: the whole ciphertext, followed by its tag. Writes sealed.n - GCM_TAG_SIZE bytes. Returns false if the message is too
 * short or not authentic; what was written must not be used then. */
bool gcm_decrypt(struct gcm *g, struct slice sealed, uint8_t *out);

#endif
