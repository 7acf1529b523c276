/* Since when an account has its address. Tokens and exports name users by address, so those from before that time may be somebody
 * else's. A domain rename does not count. Times are seconds since the epoch. Any thread. */
#ifndef NODE_DIRECTORY_ADDRESS_TENURE_H
#define NODE_DIRECTORY_ADDRESS_TENURE_H

#include "store/attributes.h"

/* Of an account: the time of its last rename, in decimal. */
#define RENAMED_ATTRIBUTE "renamed"

enum {
    TENURE_CLOCK_SKEW_S = 5,
    TENURE_BACKDATING_S = 5 * 60, /* by which Entra ID dates iat back */
    TENURE_VACANCY_S =
        24 * 60 * 60, /* after which a provider is taken to have stopped naming an address's last holder */
};

/* Adds the change that must be committed before each UserRename, so that no account has a new address with an old time. */
void address_tenure_restart(struct arena *a, struct Merlion__AttributesSet *set, uint64_t account, int64_t now_ms);
/* The trusted time of the account's creation or last rename. Compare another clock's time with store_latest_s of it. */
int64_t address_tenure_start(struct store_view *v, const struct store_account *account);
/* May a token with this iat open the account? It must be from a later second than a rename, but may be TENURE_CLOCK_SKEW_S older
 * than a new account, because scripts fetch one right after mailctl user add. It may be TENURE_BACKDATING_S older still, if
 * the address had been nobody's for TENURE_VACANCY_S. named: the address in the token, which may be in a domain alias. */
bool address_tenure_covers_token(struct store_view *v, const struct store_account *account, struct slice named,
                                 double issued);

#endif
