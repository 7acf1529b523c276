/* Recognizes the spellings of an account's address. Any thread. */
#include "store/account_names.h"

#include "store/views/address.h"

bool store_text_names_account(struct store_view *v, struct slice text, const struct store_account *account)
{
    struct arena a = {0};
    struct address_record r;
    struct slice local = slice_first(account->address, slice_find(account->address, '@'));
    bool names = slice_istarts(text, local) && slice_find(text, '@') < text.n && address_find(v, &a, text, &r) &&
                 r.kind == ADDRESS_USER && r.account == account->id;
    arena_close(&a);
    return names;
}
