/* Reads of domain aliases and of the domain rename in progress (store/domains.h). Any thread. */
#include "store/tables/text.h"
#include "store/views/address.h"

static bool get(void *v, enum table t, struct slice key, struct slice *value_r)
{
    return view_get(v, t, key, value_r);
}

struct table_reader view_reader(struct store_view *v)
{
    return (struct table_reader){get, v};
}

struct slice store_domain_primary(struct store_view *v, struct slice name)
{
    return domain_primary(view_reader(v), name);
}

bool store_domain_is_alias(struct store_view *v, struct slice name)
{
    return !slice_eq(store_domain_primary(v, name), name);
}

struct slice store_address_primary(struct store_view *v, struct arena *a, struct slice address)
{
    struct key k;
    struct slice domain = address_domain(address);
    struct slice primary = store_domain_primary(v, domain);
    struct slice respelled = slice_eq(primary, domain) ? slice_make(NULL, 0) : address_at(&k, address, primary);
    return respelled.n ? arena_copy(a, respelled) : address;
}

struct slice store_domain_aliases(struct store_view *v, struct slice name)
{
    struct key k;
    struct slice names;
    (void)table_string(view_reader(v), TABLE_SETTING, key_domain_setting(&k, ALIASES_PREFIX, name), &names);
    return names;
}

int64_t store_domain_since_ms(struct store_view *v, struct slice name)
{
    struct key k;
    struct slice text;
    (void)table_string(view_reader(v), TABLE_SETTING, key_domain_setting(&k, SINCE_PREFIX, name), &text);
    return (int64_t)slice_u64_or(text, INT64_MAX, 0);
}

bool store_domain_rename_get(struct store_view *v, struct store_domain_rename *r_r)
{
    return domain_rename_get(view_reader(v), r_r);
}
