#include "store/tables/address_history_schema.h"

#include "base/hash.h"
#include "store/account_identity.h"
#include "store/dav_restore.h"
#include "store/tables/text.h"

#include <inttypes.h>
#include <stdio.h>

enum { NUMBER_SIZE = 24 };

/* ---- records ---- */

static uint64_t hash_of(struct slice text)
{
    const struct body_hash hash = body_hash_of(text);
    return get_le64(hash.b);
}

uint64_t address_history_id(struct table_reader t, struct slice domain)
{
    struct key k;
    struct slice id;
    table_string(t, TABLE_SETTING, key_domain_setting(&k, HELD_ID_PREFIX, domain), &id);
    return id.n == sizeof(uint64_t) ? get_le64(id.p) : hash_of(domain);
}

struct slice address_history_prefix(struct table_reader t, struct key *k, struct slice domain)
{
    char id[NUMBER_SIZE];
    (void)snprintf(id, sizeof id, "%016" PRIx64 ".", address_history_id(t, domain_primary(t, domain)));
    return key_domain_setting(k, "held.", slice_str(id));
}

struct slice address_history_key(struct table_reader t, struct key *k, struct slice address)
{
    char name[2 * NUMBER_SIZE];
    struct slice prefix = address_history_prefix(t, k, address_domain(address));
    (void)snprintf(name, sizeof name, "%.*s%016" PRIx64, (int)prefix.n, (const char *)prefix.p,
                   hash_of(slice_first(address, slice_find(address, '@'))));
    return key_domain_setting(k, "", slice_str(name));
}

struct slice address_of_mark(struct slice address)
{
    return slice_from(address, slice_find(address, '@'));
}

bool address_history_is_valid(struct slice value)
{
    return value.n == sizeof(struct address_history) && get_le64(value.p) <= INT64_MAX;
}

static struct address_history history_read(struct table_reader t, struct slice key)
{
    struct slice v;
    if (!table_string(t, TABLE_SETTING, key, &v) || v.n != sizeof(struct address_history))
        return (struct address_history){0};
    return (struct address_history){get_le64(v.p), get_le64(v.p + 8), get_le64(v.p + 16), get_le64(v.p + 24)};
}

struct address_history address_history_get(struct table_reader t, struct slice address)
{
    struct key k;
    return history_read(t, address_history_key(t, &k, address));
}

struct address_history address_history_of_name(struct table_reader t, struct slice domain)
{
    struct key k;
    return history_read(t, key_domain_setting(&k, HELD_NAME_PREFIX, domain));
}

struct slice freed_name_key(struct key *k, struct slice name)
{
    char hash[NUMBER_SIZE];
    (void)snprintf(hash, sizeof hash, "%016" PRIx64, hash_of(name));
    return key_domain_setting(k, "held-freed.", slice_str(hash));
}

struct freed_name freed_name_get(struct table_reader t, struct slice name)
{
    struct key k;
    struct slice v;
    if (!table_string(t, TABLE_SETTING, freed_name_key(&k, name), &v) || v.n < 16)
        return (struct freed_name){0};
    return (struct freed_name){(int64_t)get_le64(v.p), (int64_t)get_le64(v.p + 8), slice_from(v, 16)};
}

/* ---- where an address leads ---- */

uint64_t address_holder(struct table_reader t, uint64_t account, int64_t created_ms)
{
    char own[IDENTITY_TEXT_SIZE];
    char name[DAV_INDEX_SETTING_SIZE];
    struct slice identity;
    struct slice number;
    uint64_t heir;
    (void)snprintf(own, sizeof own, "%" PRIu64 " %" PRId64, account, created_ms);
    if (!table_string(t, TABLE_SETTING, slice_str(account_identity_setting(account, name)), &identity) ||
        slice_eq(identity, slice_str(own)))
        return hash_of(slice_str(own));
    table_string(t, TABLE_SETTING, slice_str(dav_restore_index_setting(identity, name)), &number);
    bool is_heir = slice_u64(number, UINT64_MAX, &heir) == 0 && heir == account;
    return hash_of(identity) + (is_heir ? 0 : account);
}

struct address_path address_path_find(struct table_reader t, struct arena *a, struct slice address)
{
    struct address_path p = {0};
    while (p.n < ADDRESS_HOPS_MAX && address_check(a, address, &address)) {
        struct slice value;
        struct address_record r = {0};
        p.hops[p.n++] = address;
        if (address_lookup(t, address, &value) && record_address_read(value, &r)) {
            p.account = r.kind == ADDRESS_USER ? r.account : 0;
            if (p.account || slice_find(r.targets, 0) < r.targets.n)
                break;
            address = r.targets;
        } else {
            address = address_strip(t, address, arena_alloc(a, SUBADDRESS_MAX));
        }
    }
    return p;
}
