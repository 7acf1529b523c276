/* The record of a removed alias's references (store/dormant.h). Pure. */
#include "store/dormant.h"

#include "base/arena_take.h"
#include "base/hash.h"
#include "store/tables/address_history_schema.h"
#include "store/tables/removal_schema.h"
#include "store/tables/text.h"

struct slice dormant_attribute_name(struct key *k, struct slice address)
{
    return key_domain_setting(k, DORMANT_ATTRIBUTE, slice_first(address, slice_find(address, '@')));
}

void dormant_write(struct buf *b, const struct dormant *d)
{
    buf_put_u8(b, d->state);
    buf_put_u8(b, d->truncated);
    buf_put_u64(b, (uint64_t)d->removed_ms);
    buf_put_bytes(b, d->former);
    buf_append_slice(b, d->references);
}

bool dormant_read(struct slice value, struct dormant *d_r)
{
    struct reader in = {.in = value};
    d_r->state = read_u8(&in);
    d_r->truncated = read_u8(&in);
    d_r->removed_ms = (int64_t)(read_u64(&in) & INT64_MAX);
    d_r->former = read_bytes(&in, ATTRIBUTE_VALUE_MAX);
    d_r->references = in.in;
    return !in.failed;
}

/* Where the domain of an address, or a domain itself, begins. */
static size_t domain_offset(struct slice name)
{
    size_t at = slice_find(name, '@');
    return at < name.n ? at + 1 : 0;
}

static void name_write(struct buf *b, struct slice name, struct slice domain)
{
    size_t offset = domain_offset(name);
    buf_put_bytes(b, slice_ieq(slice_from(name, offset), domain) ? slice_first(name, offset) : name);
}

static struct slice name_read(struct arena *a, struct reader *in, struct slice domain)
{
    struct buf name = {0};
    buf_append_slice(&name, read_bytes(in, KEY_MAX));
    if (domain_offset(buf_slice(&name)) == buf_len(&name))
        buf_append_slice(&name, domain);
    return arena_take(a, &name);
}

void dormant_reference_write(struct buf *b, struct dormant_reference r, struct slice domain)
{
    buf_put_bytes(b, place_id(r.place));
    buf_put_u8(b, (uint8_t)r.owner.kind);
    if (r.owner.kind == OWNER_ACCOUNT)
        buf_put_u64(b, r.owner.account);
    else if (r.owner.kind != OWNER_CLUSTER)
        name_write(b, r.owner.name, domain);
    buf_put_u64(b, r.stamp);
    name_write(b, r.address, domain);
    buf_put_bytes(b, r.detail);
}

bool dormant_reference_next(struct arena *a, struct slice *rest, struct slice domain, struct dormant_reference *r_r)
{
    struct reader in = {.in = *rest};
    struct slice id = read_bytes(&in, KEY_MAX);
    *r_r = (struct dormant_reference){.place = address_places, .owner.kind = read_u8(&in)};
    while (r_r->place->kind && !(r_r->place->removed_since && slice_eq(place_id(r_r->place), id)))
        r_r->place++;
    if (r_r->owner.kind == OWNER_ACCOUNT)
        r_r->owner.account = read_u64(&in);
    else if (r_r->owner.kind != OWNER_CLUSTER)
        r_r->owner.name = name_read(a, &in, domain);
    r_r->stamp = read_u64(&in);
    r_r->address = name_read(a, &in, domain);
    r_r->detail = read_bytes(&in, ATTRIBUTE_VALUE_MAX);
    bool valid = !in.failed && r_r->place->kind && r_r->owner.kind >= OWNER_CLUSTER && r_r->owner.kind <= OWNER_ALIAS;
    *rest = valid ? in.in : SLICE_LITERAL("");
    return valid;
}

/* For each target: the account to which it leads, and a hash of its name unless it is a user. */
struct slice dormant_keys(struct table_reader t, struct arena *a, struct slice alias, struct slice targets)
{
    struct buf keys = {0};
    while (targets.n > 0) {
        struct key k;
        struct slice value;
        struct address_record r;
        struct slice target = arena_lower(a, place_entry_next(SYNTAX_LIST, &targets, NULL));
        struct slice domain = domain_primary(t, address_domain(target));
        target = address_at(&k, target, domain);
        if (target.n == 0)
            continue;
        uint64_t account = address_path_find(t, a, target).account;
        bool is_alias = address_lookup(t, target, &value) && record_address_read(value, &r) && r.kind == ADDRESS_ALIAS;
        if (slice_eq(domain, domain_primary(t, address_domain(alias))))
            target.n -= domain.n; /* it may be renamed */
        if (account)
            buf_put_u64(&keys, account);
        if (!account || is_alias)
            buf_put_u64(&keys, checksum64(target) | UINT64_C(1) << 63);
    }
    return arena_take(a, &keys);
}

bool dormant_keys_meet(struct slice a, struct slice b)
{
    const size_t size = sizeof(uint64_t);
    for (size_t i = 0; i + size <= a.n; i += size)
        for (size_t j = 0; j + size <= b.n; j += size)
            if (memcmp(a.p + i, b.p + j, size) == 0)
                return true;
    return false;
}
