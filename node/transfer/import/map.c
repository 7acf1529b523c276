/* The parts of a message map, and their encoding. Pure. */
#include "node/transfer/import/map.h"

#include "base/varint.h"

enum { VERSION = 1, PAIR_FIELDS = 6 };

struct map_pair *map_pair_from(struct map_pair *pair)
{
    while (pair && pair->is_dropped)
        pair = pair->next;
    return pair;
}

struct map_pair *map_pair_add(struct arena *a, struct map_part *part, struct map_pair pair)
{
    struct map_pair *added = arena_alloc(a, sizeof *added);
    *added = pair;
    added->part = part;
    *(part->last ? &part->last->next : &part->first) = added;
    part->last = added;
    part->n++;
    part->is_dirty = true;
    return added;
}

void map_pair_drop(struct map_pair *pair)
{
    pair->is_dropped = pair->part->is_dirty = true;
}

void map_part_write(const struct map_part *part, struct buf *out)
{
    const uint64_t head[] = {VERSION,       part->account, part->source,
                             part->mailbox, part->name,    part->uidvalidity | (uint64_t)part->is_subscribed << 32};
    uint64_t previous[PAIR_FIELDS] = {0};
    for (size_t k = 0; k < sizeof head / sizeof head[0]; k++)
        buf_put_varint(out, head[k]);
    MAP_PAIR_EACH(p, part) {
        const uint64_t field[PAIR_FIELDS] = {p->uidvalidity, p->source_uid, p->uid, p->flags, p->id, p->pending};
        for (size_t k = 0; k < PAIR_FIELDS; k++) {
            buf_put_varint(out, zigzag_encode(field[k] - previous[k]));
            previous[k] = field[k];
        }
    }
}

struct map_part *map_part_read(struct arena *a, struct slice value)
{
    struct reader r = {.in = value};
    uint64_t field[PAIR_FIELDS] = {0};
    if (read_varint(&r) != VERSION)
        return NULL;
    struct map_part *part = arena_alloc(a, sizeof *part);
    part->account = read_varint(&r);
    part->source = read_varint(&r);
    part->mailbox = read_varint(&r);
    part->name = read_varint(&r);
    const uint64_t folder = read_varint(&r);
    part->uidvalidity = (uint32_t)folder;
    part->is_subscribed = folder >> 32;
    while (r.in.n && !r.failed && part->n < MAP_PART_PAIRS) {
        for (size_t k = 0; k < PAIR_FIELDS; k++)
            field[k] += zigzag_decode(read_varint(&r));
        map_pair_add(a, part,
                     (struct map_pair){.uidvalidity = (uint32_t)field[0],
                                       .source_uid = (uint32_t)field[1],
                                       .uid = (uint32_t)field[2],
                                       .flags = field[3],
                                       .id = field[4],
                                       .pending = field[5]});
    }
    part->is_dirty = false;
    return r.failed || r.in.n ? NULL : part;
}
