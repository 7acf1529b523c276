/* Staged accounts: those whose mail still goes to the old server (store/migration.h). Any thread. */
#include "store/migration.h"

#include "store/address.h"
#include "store/everyone.h"
#include "store/old_server.h"
#include "store/views/address.h"

struct slice store_staged_address(struct store_view *v, const struct store_account *a)
{
    char name[MIGRATION_NAME_SIZE];
    struct slice value;
    if (store_attribute_get(v, owner_domain(address_domain(a->address)), migration_entry_name(a->id, name), &value))
        return value;
    const struct migration_entry entry = migration_entry_read(value);
    bool is_staged = entry.is_staged && store_old_server_takes(v, entry.source) && !store_account_is_leaver(v, a->id);
    return is_staged ? entry.source : SLICE_LITERAL("");
}

uint64_t store_staged_account(struct store_view *v, struct slice address)
{
    struct address_record r;
    struct store_account a;
    bool found = address_find(v, address, &r);
    if (found && r.kind == ADDRESS_ALIAS)
        found = address_find(v, slice_first(r.targets, slice_find(r.targets, 0)), &r);
    found = found && r.kind == ADDRESS_USER && store_account_get(v, r.account, &a) == 0;
    const struct slice source = found ? store_staged_address(v, &a) : SLICE_LITERAL("");
    found = source.n > 0 && slice_eq(address_domain(source), address_domain(address)) &&
            store_address_extends(v, address, source);
    return found ? r.account : 0;
}
