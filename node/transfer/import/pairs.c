/* The pairs of the mailbox under way (node/transfer/import/map.h): finding, adding and recovering them. The import's thread. */
#include "node/transfer/import/internal.h"

static struct map_pair *pair_get(const struct number_map *index, uint64_t key)
{
    uint64_t address;
    return key && number_map_get(index, key, &address) ? (struct map_pair *)(uintptr_t)address : NULL;
}

static void pair_index(struct number_map *index, uint64_t key, const struct map_pair *p)
{
    if (key)
        number_map_add(index, key, (uintptr_t)p);
}

struct map_pair *import_pair_by_uid(const struct importing *i, uint32_t uid)
{
    return pair_get(&i->by_uid, uid);
}

struct map_pair *import_pair_by_source_uid(const struct importing *i, uint32_t uid)
{
    return pair_get(&i->by_source_uid, uid);
}

/* Which of several pairs for one message counts; lower is first. */
enum { RANKS = 4 };
static unsigned rank_of(const struct importing *i, const struct map_pair *p)
{
    if (import_pair_is_own(i, p))
        return !p->is_listed;
    return p->part->is_similar ? 2 : 3;
}

void import_pairs_close(struct importing *i)
{
    number_map_close(&i->by_uid);
    number_map_close(&i->by_source_uid);
}

void import_pairs_index(struct importing *i)
{
    import_pairs_close(i);
    for (unsigned rank = 0; rank < RANKS; rank++)
        IMPORT_PART_EACH(part, i)
            MAP_PAIR_EACH(p, part) {
                if (rank_of(i, p) != rank || p->pending)
                    continue;
                pair_index(&i->by_uid, p->uid, p);
                pair_index(&i->by_source_uid, p->uidvalidity == i->origin ? p->source_uid : 0, p);
            }
}

/* ---- adding ---- */

static struct map_part *part_with_room(struct importing *i, uint64_t source, uint32_t uidvalidity)
{
    IMPORT_PART_EACH(part, i)
        if (part->source == source && part->uidvalidity == uidvalidity && part->n < MAP_PART_PAIRS)
            return part;
    struct map_part *part = arena_alloc(&i->map.arena, sizeof *part);
    *part = (struct map_part){.account = i->account,
                              .source = source,
                              .mailbox = i->mailbox,
                              .name = i->mailbox_name,
                              .uidvalidity = uidvalidity,
                              .is_subscribed = i->is_subscribed,
                              .is_dirty = true,
                              .next = i->map.parts};
    random_bytes(&part->key, sizeof part->key);
    return i->map.parts = part;
}

struct map_pair *import_pair_add(struct importing *i, uint32_t uid, uint64_t flags)
{
    return map_pair_add(&i->map.arena, part_with_room(i, i->map.source, i->origin),
                        (struct map_pair){.uid = uid, .flags = flags, .is_new = true});
}

void import_pair_list(struct importing *i, struct map_pair *p, const struct import_listed *listed)
{
    uint32_t source_uid = i->origin ? listed->uid : 0;
    p->visit = i->visit;
    if (p->is_listed && p->listed_flags != FLAG_STATE_UNKNOWN)
        return;
    p->part->is_dirty |= p->uidvalidity != i->origin || p->source_uid != source_uid || p->id != listed->id;
    p->uidvalidity = i->origin;
    p->source_uid = source_uid;
    p->id = listed->id;
    p->listed_flags = listed->flags;
    p->is_listed = true;
    pair_index(&i->map.by_id, p->uid || p->pending ? p->id : 0, p);
}

void import_pairs_end(struct importing *i, bool is_partial)
{
    if (i->origin)
        part_with_room(i, i->map.source, i->origin);
    IMPORT_PART_EACH(part, i) {
        if (part->source != i->map.source)
            continue;
        part->is_dirty |= part->name != i->mailbox_name || part->is_subscribed != i->is_subscribed;
        part->is_subscribed = i->is_subscribed;
        part->name = i->mailbox_name;
        MAP_PAIR_EACH(p, part) {
            bool needs_text = !i->origin || p->uidvalidity != i->origin || p->source_uid >= i->next;
            if (is_partial && needs_text && !p->is_listed) {
                p->is_listed = true;
                p->listed_flags = FLAG_STATE_UNKNOWN;
            }
        }
    }
}

/* ---- messages that the map does not know ---- */

struct pair_recovery {
    struct importing *i;
    const struct store_mailbox *mailbox;
    struct store_origin origin;
    uint32_t kept;
    uint64_t source;
    struct map_pair **pending;
    size_t pending_n;
};

static bool message_recover(void *arg, const struct store_message *m)
{
    struct pair_recovery *r = arg;
    struct importing *i = r->i;
    if (import_pair_by_uid(i, m->uid))
        return true;
    for (size_t k = 0; k < r->pending_n; k++)
        if (r->pending[k]->pending == import_pending_of(&m->hash)) {
            import_pair_stored(r->pending[k], m->uid);
            return true;
        }
    if (m->uid >= r->kept)
        return true;
    bool is_untouched = m->modseq == m->added || m->modseq <= r->origin.modseq;
    uint64_t flags = is_untouched ? flag_state_stored(&i->map.states, r->mailbox, m) : FLAG_STATE_UNKNOWN;
    map_pair_add(
        &i->map.arena, part_with_room(i, r->source, r->origin.uidvalidity),
        (struct map_pair){.uidvalidity = r->origin.uidvalidity, .source_uid = m->uid, .uid = m->uid, .flags = flags});
    return true;
}

/* A delivery dates a message as it stores it, to the millisecond. */
static bool message_guess(void *arg, const struct store_message *m)
{
    enum { DELIVERY_MS = 60 * 1000 };
    struct pair_recovery *r = arg;
    bool is_delivered =
        m->internal_ms == m->save_ms || (m->internal_ms % 1000 && m->internal_ms > m->save_ms - DELIVERY_MS);
    if (is_delivered || import_pair_by_uid(r->i, m->uid))
        return true;
    uint64_t flags = m->modseq == m->added ? flag_state_stored(&r->i->map.states, r->mailbox, m) : FLAG_STATE_UNKNOWN;
    map_pair_add(&r->i->map.arena, part_with_room(r->i, MAP_SOURCE_GUESSED, 0),
                 (struct map_pair){.uid = m->uid, .flags = flags});
    return true;
}

void import_pairs_guess(struct importing *i, struct store_view *v)
{
    struct store_mailbox m;
    if (!i->has_no_map || store_mailbox_get(v, i->mailbox, &m) != 0)
        return;
    i->has_no_map = false;
    import_pairs_index(i);
    store_message_each(v, i->mailbox, 1, UINT32_MAX, message_guess, &(struct pair_recovery){.i = i, .mailbox = &m});
    import_pairs_index(i);
}

void import_pair_stored(struct map_pair *p, uint32_t uid)
{
    p->uid = uid;
    p->pending = 0;
    p->part->is_dirty = true;
}

static void recovery_prepare(struct pair_recovery *r)
{
    struct importing *i = r->i;
    i->has_no_map = true;
    IMPORT_PART_EACH(part, i) {
        i->has_no_map &= part->source == MAP_SOURCE_UNKNOWN;
        bool is_own = part->source == i->map.source;
        i->is_mapped |= is_own && i->origin && part->uidvalidity == i->origin;
        if (is_own && part->uidvalidity == r->origin.uidvalidity)
            r->source = part->source;
        MAP_PAIR_EACH(p, part) {
            if (!p->pending)
                continue;
            r->pending = mem_realloc(r->pending, (r->pending_n + 1) * sizeof(struct map_pair *));
            r->pending[r->pending_n++] = p;
        }
    }
}

int import_pairs_open(struct importing *i, uint32_t kept)
{
    struct store_view *v;
    struct store_mailbox m;
    struct pair_recovery r = {.i = i, .mailbox = &m, .kept = kept, .source = MAP_SOURCE_UNKNOWN};
    i->is_mapped = false;
    i->confirmed_source = 0;
    import_pairs_index(i);
    int rc = i->mailbox ? import_mailbox_view(i, &v, &m) : 0;
    if (rc || !i->mailbox)
        return rc;
    i->mailbox_name = checksum64(m.name);
    store_origin_get(v, i->mailbox, &r.origin);
    recovery_prepare(&r);
    if (kept || r.pending_n)
        store_message_each(v, i->mailbox, 1, UINT32_MAX, message_recover, &r);
    if (r.origin.next > 1 && r.origin.next > kept && !number_map_get(&i->visited, i->mailbox, NULL))
        import_pairs_guess(i, v);
    store_view_close(&v);
    for (size_t k = 0; k < r.pending_n; k++)
        if (r.pending[k]->pending &&
            import_pair_is_own(i, r.pending[k])) /* another source may be storing its own now */
            map_pair_drop(r.pending[k]);
    mem_free(r.pending);
    import_pairs_index(i);
    return 0;
}

/* ---- the same message in another folder ---- */

bool import_message_by_id(struct importing *i, struct store_view *v, uint64_t id, struct store_message *m_r)
{
    for (struct map_part *part = i->map.parts; part && !i->map.has_ids; part = part->next)
        MAP_PAIR_EACH(p, part)
            pair_index(&i->map.by_id, import_pair_is_own(i, p) && p->uid ? p->id : 0, p);
    i->map.has_ids = true;
    const struct map_pair *p = pair_get(&i->map.by_id, id);
    return p && p->uid && store_message_get(v, p->part->mailbox, p->uid, m_r) == 0;
}
