/* The digest of a message as its client sent it, by which any node recognizes a retry (store/apply/retry.c).
 *
 * Before STORE_FORMAT_KEYED_FINGERPRINT it is SHA-256, as in earlier releases. From then on it is AES-256-GMAC under a key of
 * the cluster, which is several times faster. Its nonce is fixed, so senders cannot construct collisions only as long as they
 * never see a digest: it must be hashed before it is stored or sent anywhere. One thread at a time. */
#ifndef NODE_DELIVERY_FINGERPRINT_H
#define NODE_DELIVERY_FINGERPRINT_H

#include "base/gcm.h"
#include "base/hash.h"

enum { STORE_FORMAT_KEYED_FINGERPRINT = 3, FINGERPRINT_KEY_SIZE = GCM_KEY_SIZE };

/* All zero is an empty SHA-256 digest. */
struct fingerprint {
    struct body_hasher sha256;
    struct gcm gmac;
};

static inline bool fingerprint_has_begun(const struct fingerprint *f)
{
    return f->gmac.context || f->sha256.context;
}
/* Selects GMAC, before anything is fed. */
void fingerprint_key_set(struct fingerprint *f, const uint8_t key[FINGERPRINT_KEY_SIZE]);
void fingerprint_feed(struct fingerprint *f, struct slice bytes);
/* GMAC's 16 bytes are followed by zeros. Closes f. */
struct body_hash fingerprint_end(struct fingerprint *f);
void fingerprint_close(struct fingerprint *f);

#endif
