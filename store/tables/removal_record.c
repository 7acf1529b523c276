/* The lookup of removed addresses that views and the state machine share. */
#include "store/tables/removal_schema.h"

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
