/* The lookup of removed addresses that views and the state machine share. */
#include "store/tables/removal_schema.h"

#include "store/tables/address_history_schema.h"
#include "store/tables/text.h"

static bool is_recorded(struct table_reader t, struct slice address)
{
    struct key k;
    struct slice pass;
    return table_string(t, TABLE_SETTING, key_domain_setting(&k, REMOVED_PREFIX, address), &pass);
}

bool address_is_removed(struct table_reader t, struct slice address)
{
    struct key k;
    if (is_recorded(t, address))
        return true;
    struct slice domain = address_domain(address);
    if (domain.n == 0)
        return false;
    if (is_recorded(t, domain))
        return true;
    struct slice primary = domain_primary(t, domain);
    return !slice_eq(primary, domain) && is_recorded(t, address_at(&k, address, primary));
}

struct slice removed_name_find(struct table_reader t, struct arena *a, struct slice text)
{
    uint8_t base[SUBADDRESS_MAX];
    struct slice value;
    bool is_keyword = slice_find(text, '@') == text.n && slice_find(text, '.') == text.n;
    if (is_keyword || text.n >= KEY_MAX)
        return SLICE_LITERAL("");
    for (struct slice name = arena_lower(a, text); name.n > 0; name = address_strip(t, name, base)) {
        if (address_is_removed(t, name))
            return arena_copy(a, name);
        if (address_lookup(t, name, &value))
            break;
    }
    return SLICE_LITERAL("");
}

struct slice removed_domain_follow(struct table_reader t, struct arena *a, struct slice address)
{
    struct key k;
    struct slice followed;
    const struct slice domain = arena_lower(a, address_domain(address));
    if (!is_recorded(t, domain))
        return address;
    const struct slice successor = freed_name_get(t, domain).successor;
    return successor.n > 0 && address_check(a, address_at(&k, address, successor), &followed) ? followed : address;
}
