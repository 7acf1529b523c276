#include "node/transport/delivery/fingerprint.h"

void fingerprint_key_set(struct fingerprint *f, const uint8_t key[FINGERPRINT_KEY_SIZE])
{
    gcm_init(&f->gmac, key, GCM_ENCRYPT);
    gcm_begin_numbered(&f->gmac, 0);
}

void fingerprint_feed(struct fingerprint *f, struct slice bytes)
{
    gcm_authenticate(&f->gmac, bytes); /* GMAC is GCM with associated data only */
}

struct body_hash fingerprint_end(struct fingerprint *f)
{
    struct body_hash digest = {0};
    gcm_tag(&f->gmac, digest.b);
    fingerprint_close(f);
    return digest;
}

void fingerprint_close(struct fingerprint *f)
{
    gcm_close(&f->gmac);
}
