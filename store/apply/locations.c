/* Where cold bodies are: location, pack and linger records, and the totals in the tiering record. Applier thread. */
#include "store/apply/tiering_state.h"

static bool record_read(struct store *s, enum table t, bool valid)
{
    if (!valid)
        batch_fail(s, ERR_CORRUPT, table_name(t), 0);
    return valid;
}

bool tiering_get(struct store *s, struct store_tiering *t_r)
{
    struct slice v;
    *t_r = (struct store_tiering){.next_pack = 1};
    return batch_get(s, TABLE_TIERING, key_tiering(), &v) && record_read(s, TABLE_TIERING, record_tiering_read(v, t_r));
}

void tiering_put(struct store *s, const struct store_tiering *t)
{
    struct buf *b = batch_value(s);
    record_tiering_write(b, t);
    batch_put(s, TABLE_TIERING, key_tiering(), buf_slice(b));
}

bool pack_get(struct store *s, uint64_t id, struct store_pack *p_r)
{
    struct key k;
    struct slice v;
    if (!batch_get(s, TABLE_PACK, key_u64(&k, id), &v) || !record_read(s, TABLE_PACK, record_pack_read(v, p_r)))
        return false;
    p_r->id = id;
    return true;
}

void pack_put(struct store *s, const struct store_pack *p)
{
    struct key k;
    struct buf *b = batch_value(s);
    record_pack_write(b, p);
    batch_put(s, TABLE_PACK, key_u64(&k, p->id), buf_slice(b));
}

void pack_del(struct store *s, const struct store_pack *p)
{
    struct key k;
    struct store_tiering t;
    batch_del(s, TABLE_PACK, key_u64(&k, p->id));
    tiering_get(s, &t);
    t.packs--;
    t.pack_bytes -= p->bytes;
    tiering_put(s, &t);
}

bool location_get(struct store *s, uint64_t email_id, struct location_record *at_r)
{
    struct key k;
    struct slice v;
    return batch_get(s, TABLE_LOCATION, key_u64(&k, email_id), &v) &&
           record_read(s, TABLE_LOCATION, record_location_read(v, at_r));
}

/* A body enters its pack (sign 1) or leaves it (sign -1). */
static void totals_change(struct store *s, const struct location_record *at, uint64_t size, int sign)
{
    struct store_pack p;
    struct store_tiering t;
    uint64_t unit = (uint64_t)(int64_t)sign;
    if (!record_read(s, TABLE_LOCATION, pack_get(s, at->pack, &p)))
        return;
    p.live_bodies += unit;
    p.live_bytes += unit * at->length;
    p.used_ms = s->st.time_ms;
    pack_put(s, &p);
    tiering_get(s, &t);
    t.live_bytes += unit * at->length;
    t.cold_bodies += unit;
    t.cold_bytes += unit * size;
    tiering_put(s, &t);
}

void location_add(struct store *s, uint64_t email_id, uint64_t size, const struct location_record *at)
{
    struct key k;
    struct buf *b = batch_value(s);
    record_location_write(b, at);
    batch_insert(s, TABLE_LOCATION, key_u64(&k, email_id), buf_slice(b));
    totals_change(s, at, size, 1);
}

bool location_remove(struct store *s, uint64_t email_id, uint64_t size, struct location_record *at_r)
{
    struct key k;
    if (!location_get(s, email_id, at_r))
        return false;
    batch_del(s, TABLE_LOCATION, key_u64(&k, email_id));
    totals_change(s, at_r, size, -1);
    return true;
}

void linger_begin(struct store *s, uint64_t email_id, const struct store_content *c)
{
    struct linger_record linger = {.since_ms = s->st.time_ms};
    if (!location_remove(s, email_id, c->size, &linger.at))
        return;
    struct buf *b = batch_value(s);
    record_linger_write(b, &linger);
    batch_put(s, TABLE_LINGER, key_hash(&c->hash), buf_slice(b));
}

void linger_end(struct store *s, uint64_t email_id, const struct store_content *c)
{
    struct slice v;
    struct linger_record linger;
    struct store_pack p;
    if (!batch_get(s, TABLE_LINGER, key_hash(&c->hash), &v) ||
        !record_read(s, TABLE_LINGER, record_linger_read(v, &linger)))
        return;
    batch_del(s, TABLE_LINGER, key_hash(&c->hash));
    /* After its time the body came with a copy that the nodes still have. Until then the pack cannot be deleted. */
    if (s->st.time_ms - linger.since_ms < TIERING_LINGER_MS && pack_get(s, linger.at.pack, &p))
        location_add(s, email_id, c->size, &linger.at);
}

void tiering_renew(struct store *s)
{
    struct store_tiering t;
    if (!tiering_get(s, &t) || t.bucket.n == 0)
        return;
    t.shared_below = t.next_pack;
    t.announce = true;
    tiering_put(s, &t);
}
