/* Secrets of the state, for the rest of the node. */
#include "replication/core/core.h"

#include "replication/keys.h"

static void key_state_read(struct store_view *v, struct key_state *w)
{
    struct slice value;
    uint64_t n;
    if (store_setting_get(v, SLICE_LITERAL("member.renew"), &value) == 0 && slice_u64(value, INT64_MAX, &n) == 0)
        w->renewed_ms = (int64_t)n;
    if (store_setting_get(v, SLICE_LITERAL("seal.key"), &value) != 0)
        return;
    struct slice number = slice_first(value, slice_find(value, ' '));
    if (slice_u64(number, UINT32_MAX, &n) == 0)
        w->number = (uint32_t)n;
    if (slice_u64(slice_from(value, number.n + 1), INT64_MAX, &n) == 0)
        w->made_ms = (int64_t)n;
}

int replication_key_update(struct replication *r, struct key_state *w)
{
    struct store_view *v;
    int rc = store_view_open(r->store, &v);
    if (rc)
        return rc;
    key_state_read(v, w);
    store_view_close(&v);
    seal_use(r->identity.seal, w->number);
    return 0;
}

void replication_seal(struct replication *r, struct slice name, struct slice secret, struct buf *out)
{
    (void)replication_key_update(r, &(struct key_state){0}); /* `cluster renew` may have ended since the last tick */
    seal_close(r->identity.seal, name, secret, out);
}

void replication_seal_recoverable(struct replication *r, struct slice previous, struct slice name, struct slice secret,
                                  struct buf *out)
{
    struct key_state w = {0};
    const bool is_everywhere = replication_key_update(r, &w) == 0 && r->keys.everywhere == w.number;
    seal_close_with(r->identity.seal, is_everywhere ? w.number : seal_key_of(previous), name, secret, out);
}

bool replication_has_current_key(struct replication *r, struct slice sealed)
{
    (void)replication_key_update(r, &(struct key_state){0});
    return seal_key_of(sealed) == seal_key_in_use(r->identity.seal);
}

int replication_open(struct replication *r, struct slice name, struct slice sealed, struct buf *out)
{
    int rc = r && r->member ? seal_open(r->identity.seal, name, sealed, out) : ERR_NOTFOUND;
    return rc == ERR_NOTFOUND ? ERR_UNAVAILABLE : rc;
}

int replication_open_with(struct slice keys, struct slice name, struct slice sealed, struct buf *out)
{
    struct seal_keys parsed;
    struct seal *seal = seal_keys_read(keys, &parsed) == 0 ? seal_new(&parsed) : NULL;
    int rc = seal ? seal_open(seal, name, sealed, out) : ERR_NOTFOUND;
    if (seal)
        seal_free(&seal);
    mem_wipe(&parsed, sizeof parsed);
    return rc == ERR_NOTFOUND ? ERR_UNAVAILABLE : rc;
}

bool replication_key_derive(struct replication *r, const char *purpose, struct body_hash *key_r)
{
    if (!r || !r->member)
        return false;
    *key_r = seal_derive(r->identity.seal, purpose);
    return true;
}
