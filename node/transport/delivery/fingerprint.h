/* The digest of a message as its client sent it, by which any node recognizes a retry (store/apply/retry.c).
 *
 * It is AES-256-GMAC under a key of the cluster, which is several times faster than SHA-256. Its nonce is fixed, so senders cannot
 * construct collisions only as long as they never see a digest: it must be hashed before it is stored or sent anywhere.
 * One thread at a time. */
#ifndef NODE_DELIVERY_FINGERPRINT_H
#define NODE_DELIVERY_FINGERPRINT_H

#include "base/gcm.h"
#include "base/hash.h"

enum { FINGERPRINT_KEY_SIZE = GCM_KEY_SIZE };

/* All zero is one that has not begun. */
struct fingerprint {
    struct gcm gmac;
};

static inline bool fingerprint_has_begun(const struct fingerprint *f)
{
    return f->gmac.context;
}
/* Begins it, before anything is fed. */
void fingerprint_key_set(struct fingerprint *f, const uint8_t key[FINGERPRINT_KEY_SIZE]);
void fingerprint_feed(struct fingerprint *f, struct slice bytes);
/* GMAC's 16 bytes are followed by zeros. Closes f. */
struct body_hash fingerprint_end(struct fingerprint *f);
void fingerprint_close(struct fingerprint *f);

#endif
