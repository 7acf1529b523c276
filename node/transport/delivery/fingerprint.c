#include "node/transport/delivery/fingerprint.h"

void fingerprint_key_set(struct fingerprint *f, const uint8_t key[FINGERPRINT_KEY_SIZE])
{
    gcm_init(&f->gmac, key, GCM_ENCRYPT);
    gcm_begin_numbered(&f->gmac, 0);
}

void fingerprint_feed(struct fingerprint *f, struct slice bytes)
{
    if (f->gmac.context)
        gcm_authenticate(&f->gmac, bytes); /* GMAC is GCM with associated data only */
    else
        body_hasher_feed(&f->sha256, bytes);
}

struct body_hash fingerprint_end(struct fingerprint *f)
{
    struct body_hash digest = {0};
    if (!f->gmac.context)
        return body_hasher_end(&f->sha256);
    gcm_tag(&f->gmac, digest.b);
    fingerprint_close(f);
    return digest;
}

void fingerprint_close(struct fingerprint *f)
{
    body_hasher_drop(&f->sha256);
    gcm_close(&f->gmac);
}
