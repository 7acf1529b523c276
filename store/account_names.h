/* The spellings of an account's address. Any thread. */
#ifndef STORE_ACCOUNT_NAMES_H
#define STORE_ACCOUNT_NAMES_H

#include "store/store.h"

/* Is the text the account's address, in any letter case, in a domain alias, or with a +detail? No alias is followed. Most other
 * texts cost no lookup. */
bool store_text_names_account(struct store_view *v, struct slice text, const struct store_account *account);

#endif
