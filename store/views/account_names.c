/* Recognizes the spellings of an account's address. Any thread. */
#include "store/account_names.h"

#include "store/views/address.h"

enum { LOOKUPS_MAX = 100 };

bool store_text_names_account(struct store_view *v, struct slice text, const struct store_account *account)
{
    struct address_record r;
    struct slice local = slice_first(account->address, slice_find(account->address, '@'));
    return slice_istarts(text, local) && slice_find(text, '@') < text.n && address_find(v, text, &r) &&
           r.kind == ADDRESS_USER && r.account == account->id;
}

/* An alias can stand in for the account. In one view, all spellings of an address give the same stored bytes. */
static bool is_record_of(struct store_view *v, const struct address_record *alias, struct slice address)
{
    struct address_record r;
    return address_get(v, address, &r) == 0 && r.kind == ADDRESS_ALIAS && r.targets.p == alias->targets.p;
}

bool store_text_leads_only_to(struct store_view *v, struct slice text, const struct store_account *account)
{
    struct slice pending[LOOKUPS_MAX + 1]; /* lists of targets */
    size_t n = 0;
    bool leads = text.n > 0;
    pending[n++] = text;
    for (unsigned lookups = 0; leads && n > 0; lookups++) {
        struct address_record r;
        struct slice target = slice_first(pending[n - 1], slice_find(pending[n - 1], 0));
        pending[n - 1] = slice_from(pending[n - 1], target.n + 1);
        n -= pending[n - 1].n == 0;
        leads = lookups < LOOKUPS_MAX && slice_find(target, '@') < target.n && address_find(v, target, &r);
        if (leads && r.kind == ADDRESS_ALIAS && is_record_of(v, &r, account->address))
            continue;
        leads = leads && (r.kind == ADDRESS_USER ? r.account == account->id : r.targets.n > 0);
        if (leads && r.kind == ADDRESS_ALIAS)
            pending[n++] = r.targets;
    }
    return leads;
}
