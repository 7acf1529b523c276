/* The spellings of an account's address. Any thread. */
#ifndef STORE_ACCOUNT_NAMES_H
#define STORE_ACCOUNT_NAMES_H

#include "store/store.h"

enum { STORE_FORMAT_OLD_LOGIN = 4 };

/* Of an alias that may log in (node/identity/directory/old_login.h). An AliasAdd that changes its targets removes it. */
#define OLD_LOGIN_ATTRIBUTE "old-login"

/* Is the text the account's address, in any letter case, in a domain alias, or with a +detail? No alias is followed. Most other
 * texts cost no lookup. */
bool store_text_names_account(struct store_view *v, struct slice text, const struct store_account *account);
/* The same, or an alias that leads only to the account, also through others: the addresses whose references go with the account
 * (store/removal.h). False if that takes more than 100 lookups. */
bool store_text_leads_only_to(struct store_view *v, struct slice text, const struct store_account *account);

#endif
