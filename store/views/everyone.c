/* Whom the alias target "*@DOMAIN" stands for (store/everyone.h). Any thread. */
#include "store/everyone.h"

#include "store/attributes.h"
#include "store/tables/text.h"
#include "store/views/address.h"

bool store_target_is_everyone(struct store_view *v, struct slice alias, struct slice target)
{
    struct address_record r;
    return target_is_wildcard(target) && store_view_format(v) >= STORE_FORMAT_EVERYONE &&
           slice_eq(store_domain_primary(v, address_domain(target)), store_domain_primary(v, address_domain(alias))) &&
           address_get(v, target, &r) == ERR_NOTFOUND;
}

/* node/identity/auth/account_kind.h defines these attributes. */
bool store_account_is_leaver(struct store_view *v, uint64_t account)
{
    struct slice value;
    return store_attribute_get(v, owner_account(account), SLICE_LITERAL("leaver"), &value) == 0;
}

bool store_everyone_has(struct store_view *v, uint64_t account)
{
    struct slice value;
    return !store_account_is_leaver(v, account) &&
           store_attribute_get(v, owner_account(account), SLICE_LITERAL("shared-mailbox"), &value) != 0;
}
