/* The commands of tiering (store/tiering.h). They are safe in any order and from any node, so a deposed leader that is
 * still uploading can do no harm. Applier thread. */
#include "store/apply/tiering_state.h"
#include "store/binary.h"

void op_tiering_set(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__TieringSet *set = c->tiering_set;
    struct store_tiering t;
    tiering_get(s, &t);
    if (set->bucket.len > TIERING_FIELD_MAX || set->keys.len > TIERING_FIELD_MAX)
        op_refuse(r, ERR_TOOBIG, "the storage configuration is too large");
    else if (set->version != t.version)
        op_refuse(r, ERR_CONFLICT, "the storage configuration was changed meanwhile");
    else if (t.packs > 0 && (set->bucket.len == 0 || set->keys.len == 0))
        op_refuse(r, ERR_BUSY, "the bucket still holds packs");
    else if (set->enabled && (set->bucket.len == 0 || set->keys.len == 0))
        op_refuse(r, ERR_INVALID, "tiering needs a bucket and a key");
    if (r->status)
        return;
    t.version++;
    t.enabled = set->enabled;
    t.bucket = binary_slice(set->bucket);
    t.keys = binary_slice(set->keys);
    if (!t.enabled)
        t.horizon = 0;
    if (set->rewrite)
        t.rewrite_below = t.next_pack;
    if (set->claim)
        t.shared_below = 0;
    if (t.bucket.n == 0) {
        t.lineage = t.token = t.token_before = t.notice = 0;
        t.announce = false;
    }
    tiering_put(s, &t);
    s->cluster_changed = true;
}

void op_pack_begin(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__PackBegin *begin = c->pack_begin;
    struct store_tiering t;
    tiering_get(s, &t);
    if (begin->nonce.len != PACK_NONCE_SIZE || begin->bytes > UINT32_MAX)
        op_refuse(r, ERR_INVALID, "invalid pack");
    else if (!t.enabled || begin->version != t.version || begin->id != t.next_pack)
        op_refuse(r, ERR_CONFLICT, "the storage configuration or the next pack id has changed");
    if (r->status)
        return;
    struct store_pack p = {.id = t.next_pack++,
                           .key = begin->key,
                           .version = t.version,
                           .bytes = begin->bytes,
                           .created_ms = s->st.time_ms,
                           .used_ms = s->st.time_ms};
    memcpy(p.nonce, begin->nonce.data, PACK_NONCE_SIZE);
    t.packs++;
    t.pack_bytes += p.bytes;
    tiering_put(s, &t);
    pack_put(s, &p);
}

static bool places_valid(const Merlion__PackPlace *place, const struct store_pack *p)
{
    size_t n = place->n_email_ids;
    if (n > TIERING_PLACE_MAX || place->n_offsets != n || place->n_lengths != n)
        return false;
    for (size_t i = 0; i < n; i++)
        if (place->lengths[i] == 0 || (uint64_t)place->offsets[i] + place->lengths[i] > p->bytes)
            return false;
    return true;
}

static void body_place(struct store *s, uint64_t email_id, const struct location_record *at)
{
    struct key k;
    struct slice v;
    struct store_content content;
    struct location_record was;
    if (!batch_get(s, TABLE_CONTENT, key_u64(&k, email_id), &v) || !batch_content_get(s, email_id, &content))
        return;
    if (!location_remove(s, email_id, content.size, &was))
        batch_body_freed(s, &content.hash);
    location_add(s, email_id, content.size, at);
}

void op_pack_place(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__PackPlace *place = c->pack_place;
    struct store_tiering t;
    struct store_pack p;
    tiering_get(s, &t);
    /* Another version may name another bucket than the one that has the pack. */
    if (!pack_get(s, place->pack, &p) || p.deleting || p.version != t.version)
        op_refuse(r, ERR_CONFLICT, "the pack was given up");
    else if (!places_valid(place, &p))
        op_refuse(r, ERR_INVALID, "invalid pack locations");
    if (r->status)
        return;
    if (place->horizon) {
        t.horizon = place->horizon;
        tiering_put(s, &t);
    }
    for (size_t i = 0; i < place->n_email_ids; i++)
        body_place(s, place->email_ids[i], &(struct location_record){p.id, place->offsets[i], place->lengths[i]});
}

static bool held_by_backup(struct store *s, const struct store_pack *p)
{
    struct slice text;
    uint64_t since_ms = 0;
    return batch_setting(s, TIERING_BACKUP_HOLD, &text) &&
           (slice_u64(text, INT64_MAX, &since_ms) != 0 || p->used_ms >= (int64_t)since_ms);
}

/* Why the pack must stay, or NULL. */
static const char *pack_needed(struct store *s, const struct store_pack *p, int64_t delay_ms)
{
    if (p->live_bodies > 0)
        return "the pack is in use";
    if (s->st.time_ms - p->used_ms < (delay_ms > TIERING_LINGER_MS ? delay_ms : TIERING_LINGER_MS))
        return "the pack has not been empty for long enough";
    return held_by_backup(s, p) ? "a backup refers to the pack" : NULL;
}

void op_pack_delete(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__PackDelete *d = c->pack_delete;
    struct store_tiering t;
    struct store_pack p;
    if (!pack_get(s, d->pack, &p)) {
        op_refuse(r, ERR_NOTFOUND, "no such pack");
        return;
    }
    tiering_get(s, &t);
    bool shared = p.id < t.shared_below;
    const char *why = p.deleting ? NULL : pack_needed(s, &p, d->delay_ms);
    /* A cluster that leaves the bucket forgets a shared pack, and its object stays for the others. */
    if (!why && !p.deleting && (d->forget ? !shared || t.enabled : shared))
        why = shared ? "another cluster may use the pack" : "the pack is not being deleted";
    if (why) {
        op_refuse(r, ERR_BUSY, why);
    } else if (d->forget) {
        pack_del(s, &p);
    } else {
        p.deleting = true;
        pack_put(s, &p);
    }
}

void op_pack_upkeep(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__PackUpkeep *u = c->pack_upkeep;
    if (u->n_lingering > STORE_STEP) {
        op_refuse(r, ERR_TOOBIG, "too many bodies");
        return;
    }
    for (size_t i = 0; i < u->n_lingering; i++) {
        struct slice hash = binary_slice(u->lingering[i]);
        struct slice v;
        struct linger_record linger;
        if (hash.n == BODY_HASH_SIZE && batch_get(s, TABLE_LINGER, hash, &v) && record_linger_read(v, &linger) &&
            s->st.time_ms - linger.since_ms >= TIERING_LINGER_MS)
            batch_del(s, TABLE_LINGER, hash);
    }
}

void op_pack_owner(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__PackOwner *o = c->pack_owner;
    struct store_tiering t;
    if (!tiering_get(s, &t) || t.bucket.n == 0 || o->token_was != t.token) {
        op_refuse(r, ERR_CONFLICT, "the ownership token has changed");
        return;
    }
    if (o->lineage != t.lineage) {
        t.announce = false;
        t.token_before = 0;
    } else if (o->token != t.token) {
        t.token_before = t.token;
    }
    t.lineage = o->lineage;
    t.token = o->token;
    t.notice = o->notice;
    if (o->shared)
        t.shared_below = t.next_pack;
    tiering_put(s, &t);
}

void op_body_recall(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__BodyRecall *recall = c->body_recall;
    bool valid = recall->n_bodies <= STORE_STEP;
    for (size_t i = 0; valid && i < recall->n_bodies; i++)
        valid = recall->bodies[i]->hash.len == BODY_HASH_SIZE && recall->bodies[i]->record.len == 0;
    if (!valid) {
        op_refuse(r, ERR_INVALID, "invalid list of bodies");
        return;
    }
    for (size_t i = 0; i < recall->n_bodies; i++) {
        struct store_content content;
        struct location_record was;
        uint64_t id = batch_email_find(s, binary_slice(recall->bodies[i]->hash));
        if (!id || !batch_content_get(s, id, &content) || !location_remove(s, id, content.size, &was))
            continue;
        /* Later than any time up to which a collector that saw the body cold would drop it. */
        if (s->events.body_referenced && !s->failed)
            s->events.body_referenced(s->events.arg, &content.hash, s->st.time_ms + TIERING_LINGER_MS + 1,
                                      slice_make(NULL, 0));
    }
}
