#include "node/transport/outbound/queue/deliver/callout_cache.h"

enum { WAYS = 4, KEY_BYTES = 16 };

struct callout_entry {
    uint8_t key[KEY_BYTES];
    int64_t until_ms;
};

static const int64_t lifetimes_ms[CALLOUT_RETURNED] = {CALLOUT_EXISTS_MS, CALLOUT_UNKNOWN_MS, CALLOUT_DEFERRED_MS};

/* A rejection of the probe's sender, of this client or of relaying is for the operator to fix, and must not bounce mail. Nor must a
 * full mailbox. */
enum callout_result callout_result_of(const struct smtp_client_recipient *r)
{
    static const char *const not_final[] = {"5.7.", "5.1.7", "5.1.8", "5.2.2", "5.3.", "5.5."};
    const struct smtp_outcome *o = &r->outcome;
    if (o->kind != SMTP_FAILED)
        return o->kind == SMTP_DELIVERED ? CALLOUT_EXISTS : CALLOUT_DEFERRED;
    if (o->code == 0) /* the address cannot be sent to this server */
        return CALLOUT_UNKNOWN;
    if (!r->at_rcpt || (o->code != 550 && o->code != 551 && o->code != 553 && strncmp(o->enhanced, "5.1.", 4) != 0))
        return CALLOUT_DEFERRED;
    for (size_t i = 0; i < sizeof not_final / sizeof not_final[0]; i++)
        if (slice_istarts(slice_str(o->enhanced), slice_str(not_final[i])))
            return CALLOUT_DEFERRED;
    return CALLOUT_UNKNOWN;
}

static struct callout_entry *set_of(const struct callout_cache *c, const struct body_hash *key,
                                    enum callout_result result)
{
    size_t set = ((size_t)key->b[KEY_BYTES] << 8 | key->b[KEY_BYTES + 1]) % (CALLOUT_CACHE_SLOTS / WAYS);
    return c->entries + (size_t)result * CALLOUT_CACHE_SLOTS + set * WAYS;
}

void callout_cache_put(struct callout_cache *c, const struct body_hash *key, enum callout_result result, int64_t now_ms)
{
    ENSURE(result < CALLOUT_RETURNED);
    if (!c->entries)
        c->entries = mem_zalloc((size_t)CALLOUT_RETURNED * CALLOUT_CACHE_SLOTS * sizeof *c->entries);
    struct callout_entry *set = set_of(c, key, result), *oldest = set;
    for (unsigned i = 1; i < WAYS; i++)
        if (set[i].until_ms < oldest->until_ms)
            oldest = &set[i];
    memcpy(oldest->key, key->b, KEY_BYTES);
    oldest->until_ms = now_ms + lifetimes_ms[result];
}

bool callout_cache_get(const struct callout_cache *c, const struct body_hash *key, int64_t now_ms,
                       enum callout_result *result_r)
{
    for (enum callout_result result = 0; c->entries && result < CALLOUT_RETURNED; result++) {
        const struct callout_entry *set = set_of(c, key, result);
        for (unsigned i = 0; i < WAYS; i++)
            if (set[i].until_ms > now_ms && memcmp(set[i].key, key->b, KEY_BYTES) == 0) {
                *result_r = result;
                return true;
            }
    }
    return false;
}

void callout_cache_clear(struct callout_cache *c)
{
    mem_free(PTR_TAKE(c->entries));
}
