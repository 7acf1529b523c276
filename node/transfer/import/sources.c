/* Loads and saves an account's message map, and decides which of its sources is the one being imported. The import's thread.
 *
 * A source is known by its address. Under a new address, it takes over the pairs of each mailbox in which samples confirm it. If those
 * hold most of the earlier source's mail, and no sample has contradicted it, it takes over the other mailboxes at the end. */
#include "node/transfer/import/internal.h"

#include "base/json.h"
#include "store/attributes.h"

#include <inttypes.h>
#include <stdio.h>

/* An account needs most of its attributes for other things. One-time imports of files must leave room for a migration. */
enum { PARTS_MAX = 5000, PARTS_MAX_WITHOUT_UIDS = 2000 };

struct loading {
    struct importing *i;
    struct store_view *view;
};

static bool part_load(void *arg, struct slice name, struct slice value)
{
    struct loading *l = arg;
    struct import_map *map = &l->i->map;
    struct store_mailbox m;
    struct map_part *part = map_part_read(&map->arena, value);
    map->stored_n++;
    if (!part || slice_u64(slice_from(name, strlen(MAP_ATTRIBUTE_PREFIX)), UINT64_MAX, &part->key) != 0)
        return true;
    part->is_stored = true;
    part->loaded = memcpy(arena_alloc(&map->arena, sizeof *part), part, sizeof *part);
    part->next = map->parts;
    map->parts = part;
    /* A restored account has other mailbox ids. */
    if (part->account != l->i->account || store_mailbox_get(l->view, part->mailbox, &m) != 0 ||
        m.account != part->account || !m.selectable)
        import_part_drop(part);
    map->is_known |= part->source == map->source;
    return true;
}

void import_part_drop(struct map_part *part)
{
    part->is_dropped = part->is_dirty = true;
    part->source = part->mailbox = 0;
    part->first = part->last = NULL;
}

int source_line(struct importing *i, json_t *line, json_t **answer_r)
{
    struct loading l = {.i = i};
    struct store_account a = {0};
    if (i->map.source || i->map.parts)
        return err_set(&i->e, ERR_PROTOCOL, "the source must be named first, and once");
    int rc = import_view_open(i, &l.view);
    if (rc)
        return rc;
    i->map.source = checksum64(json_get_slice(line, "source")) | MAP_SOURCE_REAL;
    if (i->account && store_account_get(l.view, i->account, &a) == 0)
        store_attribute_each(l.view, owner_account(i->account), SLICE_LITERAL(MAP_ATTRIBUTE_PREFIX), slice_str(""),
                             part_load, &l);
    store_view_close(&l.view);
    *answer_r = json_pack("{s:b, s:I}", "saved", true, "quota", (json_int_t)a.quota_bytes);
    return 0;
}

static int part_save(struct importing *i, struct map_part *part)
{
    char name[64];
    AUTO_ARENA a = {};
    AUTO_BUF value = {};
    Merlion__Command c = MERLION__COMMAND__INIT;
    snprintf(name, sizeof name, MAP_ATTRIBUTE_PREFIX "%" PRIu64, part->key);
    if (!part->is_dropped)
        map_part_write(part, &value);
    attributes_command_add(&a, attributes_command(&a, &c), owner_account(i->account), slice_str(name),
                           buf_slice(&value));
    int rc = import_do(i, &c);
    if (rc == 0) {
        i->map.stored_n += !part->is_stored;
        part->is_stored = true;
        part->is_dirty = false;
    }
    return rc;
}

int import_map_save(struct importing *i)
{
    int rc = 0;
    for (struct map_part *part = i->map.parts; part && rc == 0 && !i->dry; part = part->next) {
        bool fits = part->is_stored || i->map.stored_n < (part->uidvalidity ? PARTS_MAX : PARTS_MAX_WITHOUT_UIDS);
        if (part->is_dirty && fits && !(part->is_dropped && i->map.keeps_dropped))
            rc = part_save(i, part);
    }
    return rc;
}

uint64_t import_map_first_uid(const struct importing *i, struct slice name)
{
    const uint64_t checksum = checksum64(name);
    uint64_t first = 1;
    if (i->map.stored_n == 0)
        return 0;
    for (const struct map_part *part = i->map.parts; part; part = part->next) {
        const struct map_part *was = part->loaded ? part->loaded : part;
        if (was->name != checksum || was->source != i->map.source)
            continue;
        MAP_PAIR_EACH(p, was)
            if (was->mailbox != i->mailbox && p->uidvalidity == i->origin && !p->pending && p->source_uid >= first)
                first = (uint64_t)p->source_uid + 1;
    }
    return first;
}

void import_map_close(struct import_map *map)
{
    flag_states_close(&map->states);
    number_map_close(&map->by_id);
    number_map_close(&map->listed_emails);
    arena_close(&map->arena);
}

/* ---- other addresses of the same source ---- */

static void source_adopt(struct import_map *map, uint64_t source, uint64_t mailbox)
{
    for (struct map_part *part = map->parts; part; part = part->next)
        if (part->source == source && (!mailbox || part->mailbox == mailbox)) {
            part->earlier_source = source;
            part->source = map->source;
            part->is_dirty = true;
        }
}

bool import_source_confirm(struct importing *i)
{
    uint64_t source = i->confirmed_source;
    i->confirmed_source = 0;
    if (!source || source == i->map.source)
        return false;
    source_adopt(&i->map, source, i->mailbox);
    i->is_mapped |= source != MAP_SOURCE_UNKNOWN;
    return true;
}

/* A collision would only distort a count. */
static uint64_t place_of(const struct map_pair *p)
{
    return p->part->mailbox << 33 | (uint64_t)p->uid << 1 | 1;
}

/* Another source with mostly the same messages may be an earlier copy of this one. */
static void source_compare(struct import_map *map, uint64_t source, const struct number_map *listed)
{
    size_t all = 0, shared = 0, adopted = 0;
    bool is_contradicted = false;
    for (struct map_part *part = map->parts; part; part = part->next) {
        if (part->source != source && part->earlier_source != source)
            continue;
        is_contradicted |= part->is_contradicted;
        MAP_PAIR_EACH(p, part) {
            bool is_shared = !p->is_new && number_map_get(listed, place_of(p), NULL);
            all += !p->is_new;
            shared += is_shared;
            adopted += is_shared && part->earlier_source == source;
        }
    }
    for (struct map_part *part = map->parts; part; part = part->next)
        part->is_similar |= part->source == source && !is_contradicted && 2 * shared > all;
    if (2 * adopted > all && !is_contradicted && !map->is_known)
        source_adopt(map, source, 0);
}

void import_sources_compare(struct import_map *map)
{
    AUTO(number_map) listed = {}, compared = {};
    if (map->is_compared)
        return;
    map->is_compared = true;
    for (struct map_part *part = map->parts; part; part = part->next)
        MAP_PAIR_EACH(p, part) {
            map->is_recognized |= p->is_listed && !p->is_new;
            if (p->is_listed)
                number_map_add(&listed, place_of(p), 0);
        }
    for (struct map_part *part = map->parts; part; part = part->next)
        if (part->source & MAP_SOURCE_REAL && part->source != map->source && number_map_add(&compared, part->source, 0))
            source_compare(map, part->source, &listed);
}
