/* The tiering tables in a scrub: every location belongs to a body and lies in a pack that is not being deleted, and the
 * totals of the packs and of the cluster are their sums. */
#include "store/check/scrub.h"
#include "store/tiering.h"

struct sums {
    struct scrub *c;
    struct store_tiering found;
    uint64_t balance; /* locations minus what their packs say, weighted by pack: must be 0 */
};

static uint64_t weight(uint64_t pack, uint64_t bodies, uint64_t bytes)
{
    return (pack * 0x9e3779b97f4a7c15 | 1) * (bodies * 0xc2b2ae3d27d4eb4f + bytes);
}

static bool content_add(void *arg, const struct store_content *content)
{
    struct sums *s = arg;
    struct store_pack p;
    if (!content->pack)
        return true;
    scrub_expect(s->c,
                 store_pack_get(s->c->v, content->pack, &p) == 0 && !p.deleting &&
                     (uint64_t)content->offset + content->length <= p.bytes,
                 "location without its pack", content->email_id);
    s->found.cold_bodies++;
    s->found.cold_bytes += content->size;
    s->found.live_bytes += content->length;
    s->balance += weight(content->pack, 1, content->length);
    return true;
}

static bool pack_add(void *arg, const struct store_pack *p)
{
    struct sums *s = arg;
    s->found.packs++;
    s->found.pack_bytes += p->bytes;
    s->found.next_pack = p->id + 1;
    s->balance -= weight(p->id, p->live_bodies, p->live_bytes);
    return true;
}

void scrub_tiering(struct scrub *c)
{
    struct sums s = {.c = c};
    struct store_tiering t;
    store_tiering_get(c->v, &t);
    if (c->count[TABLE_LOCATION] > 0)
        store_content_each(c->v, 0, content_add, &s);
    store_pack_each(c->v, 0, pack_add, &s);
    scrub_expect(c, c->count[TABLE_LOCATION] == s.found.cold_bodies, "location without content", 0);
    scrub_expect(c, s.balance == 0, "live bodies of packs", 0);
    scrub_expect(c,
                 t.packs == s.found.packs && t.pack_bytes == s.found.pack_bytes && t.live_bytes == s.found.live_bytes &&
                     t.cold_bodies == s.found.cold_bodies && t.cold_bytes == s.found.cold_bytes &&
                     t.next_pack >= s.found.next_pack,
                 "totals of tiering", 0);
}
