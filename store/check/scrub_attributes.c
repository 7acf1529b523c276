/* The attribute tables in a scrub: every holder has an owner that exists and the right count, and every attribute belongs to
 * a holder or is waiting to be purged. */
#include "store/check/scrub.h"
#include "store/tables/attribute_schema.h"

uint64_t scrub_attribute_rows(struct scrub *c, uint64_t holder)
{
    struct key k;
    struct slice key;
    struct slice value;
    uint64_t n = 0;
    struct slice prefix = key_u64(&k, holder);
    struct table_cursor *cursor = view_cursor(c->v, TABLE_ATTRIBUTE);
    for (bool has = cursor_seek(cursor, prefix, &key, &value); has && key_starts(key, prefix);
         has = cursor_next(cursor, &key, &value))
        n++;
    view_cursor_close(cursor);
    c->attributes += n;
    return n;
}

static bool owner_exists(struct scrub *c, struct attribute_owner owner)
{
    struct key k;
    struct slice value;
    switch (owner.kind) {
    case OWNER_DOMAIN:
        return view_get(c->v, TABLE_DOMAIN, owner.name, &value);
    case OWNER_ACCOUNT:
        return view_get(c->v, TABLE_ACCOUNT, key_u64(&k, owner.account), &value);
    case OWNER_ALIAS:
        return store_alias_find(c->v, owner.name, &value) == 0;
    default:
        return true;
    }
}

void scrub_attributes(struct scrub *c)
{
    struct key name;
    struct slice key;
    struct slice value;
    struct attribute_owner owner;
    struct holder_record holder;
    struct table_cursor *cursor = view_cursor(c->v, TABLE_HOLDER);
    for (bool has = cursor_seek(cursor, slice_make(NULL, 0), &key, &value); has;
         has = cursor_next(cursor, &key, &value)) {
        if (key.n == 0 || !key_holder_read(key, &name, &owner) || !record_holder_read(value, &holder))
            continue; /* reported with the records */
        scrub_expect(c, owner_exists(c, owner), "attributes without owner", holder.id);
        scrub_expect(c, scrub_attribute_rows(c, holder.id) == holder.count, "number of attributes", holder.id);
    }
    view_cursor_close(cursor);
    scrub_expect(c, c->count[TABLE_ATTRIBUTE] == c->attributes, "stray attribute", 0);
}
