/* Encoding of the attribute tables. Pure. */
#include "store/tables/attribute_schema.h"
#include "store/tables/fields.h"

_Static_assert(8 + ATTRIBUTE_NAME_MAX < KEY_MAX, "a name that is cut to fit a key is too long to be valid");

static size_t key_append(struct key *k, size_t n, struct slice text)
{
    text = slice_first(text, KEY_MAX - n);
    if (text.n)
        memcpy(k->b + n, text.p, text.n);
    return n + text.n;
}

struct slice key_holder(struct key *k, struct attribute_owner owner)
{
    size_t n = 1;
    k->b[0] = (uint8_t)owner.kind;
    if (owner.kind == OWNER_ACCOUNT) {
        put_be64(k->b + n, owner.account);
        n += 8;
    } else if (owner.kind == OWNER_DOMAIN) {
        n = key_append(k, n, owner.name);
    } else if (owner.kind == OWNER_ALIAS) {
        size_t at = slice_find(owner.name, '@');
        n = key_append(k, n, slice_from(owner.name, at + 1));
        n = key_append(k, n, slice_make("", 1));
        n = key_append(k, n, slice_first(owner.name, at));
    }
    return slice_make(k->b, n);
}

bool key_holder_read(struct slice key, struct key *k, struct attribute_owner *owner_r)
{
    struct slice rest = slice_from(key, 1);
    size_t nul = slice_find(rest, 0);
    switch (key.p[0]) {
    case OWNER_CLUSTER:
        *owner_r = owner_cluster();
        return rest.n == 0;
    case OWNER_DOMAIN:
        *owner_r = owner_domain(rest);
        return rest.n > 0;
    case OWNER_ACCOUNT:
        *owner_r = owner_account(rest.n == 8 ? get_be64(rest.p) : 0);
        return rest.n == 8;
    case OWNER_ALIAS: {
        size_t n = key_append(k, 0, slice_from(rest, nul + 1));
        n = key_append(k, n, SLICE_LITERAL("@"));
        n = key_append(k, n, slice_first(rest, nul));
        *owner_r = owner_alias(slice_make(k->b, n));
        return nul > 0 && nul + 1 < rest.n;
    }
    default:
        return false;
    }
}

struct slice key_attribute(struct key *k, uint64_t holder, struct slice name)
{
    put_be64(k->b, holder);
    return slice_make(k->b, key_append(k, 8, name));
}

bool attribute_name_valid(struct slice name)
{
    return name.n > 0 && name.n <= ATTRIBUTE_NAME_MAX && slice_find(name, 0) == name.n;
}

static const struct field holder_fields[] = {U64(struct holder_record, id), U32(struct holder_record, count),
                                             FIELDS_END};

void record_holder_write(struct buf *b, const struct holder_record *r)
{
    fields_write(b, holder_fields, r);
}

bool record_holder_read(struct slice v, struct holder_record *r)
{
    return fields_read_all(v, holder_fields, r) && r->id > 0 && r->count > 0;
}

bool record_attribute_valid(enum table t, struct slice key, struct slice value)
{
    struct key k;
    struct attribute_owner owner;
    struct holder_record holder;
    struct slice text;
    if (t == TABLE_HOLDER)
        return key_holder_read(key, &k, &owner) && record_holder_read(value, &holder);
    return attribute_name_valid(slice_from(key, 8)) && record_opaque_read(value, &text) && text.n > 0 &&
           text.n <= ATTRIBUTE_VALUE_MAX;
}
