/* The cluster's VAPID key (RFC 9749). It is derived from the key that encrypts stored secrets, and is itself not stored. Any thread. */
#include "base/json.h"
#include "node/core/cluster/vapid_key.h"
#include "node/frontend/jmap/push.h"
#include "node/core/settings/settings.h"
#include "protocol/jmap/vapid.h"

#define KEY_PURPOSE "vapid key"

enum {
    HOUR_S = 3600,
    TOKEN_HOURS = 12, /* half of what RFC 8292 allows, so that the clock may be wrong in either direction */
    TOKENS_MAX = 1024,
};

uint64_t push_vapid_key_id(const struct services *s)
{
    return vapid_key_id(s->replication);
}

bool push_vapid_is_offered(struct store_view *v)
{
    return setting_equals(v, SETTING_JMAP_PUSH, "yes");
}

json_t *push_vapid_describe(const struct services *s)
{
    struct body_hash seed;
    AUTO_BUF key = {};
    if (!replication_key_derive(s->replication, KEY_PURPOSE, &seed))
        return NULL;
    vapid_public_key(seed.b, &key);
    json_t *described = json_pack("{s:o}", "applicationServerKey", jmap_text(buf_slice(&key)));
    mem_wipe(&seed, sizeof seed);
    return described;
}

static json_t *token_make(const struct services *s, struct slice claims)
{
    struct body_hash seed;
    AUTO_BUF text = {};
    if (!replication_key_derive(s->replication, KEY_PURPOSE, &seed))
        return NULL;
    vapid_authorization(seed.b, claims, &text);
    json_t *token = jmap_text(buf_slice(&text));
    mem_wipe(&seed, sizeof seed);
    return token;
}

/* A token is reused for an hour, so that push services can cache its verification (RFC 8292 section 5). */
const char *push_vapid_authorization(const struct services *s, json_t *tokens, struct slice url, struct slice domain)
{
    AUTO_BUF name = {};
    vapid_claims(url, domain, (replication_clock_ms(s->replication) / 1000 / HOUR_S + TOKEN_HOURS) * HOUR_S, &name);
    size_t claims_n = buf_len(&name);
    buf_printf(&name, "%llx", (unsigned long long)push_vapid_key_id(s));
    const char *key = buf_terminate(&name);
    if (json_object_size(tokens) >= TOKENS_MAX)
        json_object_clear(tokens);
    if (!json_object_get(tokens, key))
        json_object_set_new(tokens, key, token_make(s, slice_first(buf_slice(&name), claims_n)));
    return json_get_string(tokens, key);
}
