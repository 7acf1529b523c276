#include "node/transfer/import/item_map.h"

#include <inttypes.h>
#include <stdio.h>

enum { VERSION = 1, RECORD_SIZE = 32, NAME_SIZE = 64, COMMAND_PARTS_MAX = 32 };

static struct slice part_name(const struct item_map *m, size_t first, char name[NAME_SIZE])
{
    snprintf(name, NAME_SIZE, "import-items.%" PRIx64 ".%zu", m->source, first / ITEM_MAP_PART);
    return slice_str(name);
}

static void record_add(struct item_map *m, struct item_record r)
{
    if (!m->at || m->n == m->capacity) {
        m->capacity = 2 * m->capacity + 64;
        m->at = mem_realloc(m->at, m->capacity * sizeof *m->at);
    }
    if (r.uid)
        number_map_add(&m->by_uid, r.uid, m->n);
    if (r.key)
        number_map_add(&m->by_key, r.key, m->n);
    m->at[m->n++] = r;
}

void item_map_load(struct item_map *m, struct store_view *v, uint64_t account, uint64_t source)
{
    char name[NAME_SIZE];
    struct slice value;
    *m = (struct item_map){.account = account, .source = source};
    for (size_t first = 0; m->n == first; first += ITEM_MAP_PART) {
        if (store_attribute_get(v, owner_account(account), part_name(m, first, name), &value) || value.p[0] != VERSION)
            return;
        for (value = slice_from(value, 1); value.n >= RECORD_SIZE; value = slice_from(value, RECORD_SIZE))
            record_add(m, (struct item_record){.uid = get_le64(value.p),
                                               .key = get_le64(value.p + 8),
                                               .version = get_le64(value.p + 16),
                                               .digest = get_le64(value.p + 24)});
    }
}

void item_map_close(struct item_map *m)
{
    mem_free(m->at);
    number_map_close(&m->by_uid);
    number_map_close(&m->by_key);
    *m = (struct item_map){0};
}

struct item_record *item_map_find(const struct item_map *m, const struct number_map *index, uint64_t number)
{
    uint64_t at;
    return number && number_map_get(index, number, &at) ? &m->at[at] : NULL;
}

void item_map_set(struct item_map *m, struct item_record record)
{
    struct item_record *r = item_map_find(m, &m->by_uid, record.uid), *other = item_map_find(m, &m->by_key, record.key);
    if (other && other != r && other->key == record.key) /* the source has given the item another UID */
        *other = (struct item_record){.uid = other->uid, .digest = other->digest, .is_dirty = true};
    record.is_listed = true;
    record.is_dirty =
        !r || r->is_dirty || r->key != record.key || r->version != record.version || r->digest != record.digest;
    if (r)
        *r = record;
    else
        record_add(m, record);
}

bool item_map_command(struct item_map *m, struct arena *a, struct Merlion__Command *c)
{
    struct Merlion__AttributesSet *set = attributes_command(a, c);
    unsigned parts = 0;
    for (size_t k = 0; k < m->n && parts < COMMAND_PARTS_MAX; k++) {
        if (!m->at[k].is_dirty)
            continue;
        char name[NAME_SIZE];
        AUTO_BUF value = {};
        buf_put_u8(&value, VERSION);
        for (size_t i = k - k % ITEM_MAP_PART; i < m->n && i / ITEM_MAP_PART == k / ITEM_MAP_PART; i++) {
            buf_put_u64(&value, m->at[i].uid);
            buf_put_u64(&value, m->at[i].key);
            buf_put_u64(&value, m->at[i].version);
            buf_put_u64(&value, m->at[i].digest);
            m->at[i].is_dirty = false;
        }
        attributes_command_add(a, set, owner_account(m->account), part_name(m, k, name), buf_slice(&value));
        parts++;
    }
    return parts > 0;
}
