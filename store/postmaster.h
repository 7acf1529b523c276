/* Who gets the mail for postmaster (RFC 5321 section 4.5.1) if the operator has named nobody. That mail includes other people's
 * undeliverable messages, and whoever reads it can obtain certificates for the domain. Any thread. */
#ifndef STORE_POSTMASTER_H
#define STORE_POSTMASTER_H

#include "store/store.h"

/* An administrator of the domain, or else of the cluster, who can log in. An empty domain stands for the cluster. Returns the
 * account's id, or 0. */
[[nodiscard]] uint64_t store_postmaster_administrator(struct store_view *v, struct slice domain);
/* The domain's first user, who is its last resort before STORE_FORMAT_SAFE_DEFAULTS. Returns the account's id, or 0. */
[[nodiscard]] uint64_t store_postmaster_first_user(struct store_view *v, struct slice domain);
/* Whether neither a named recipient nor an administrator gets the mail for the domain's postmaster. */
[[nodiscard]] bool store_postmaster_is_missing(struct store_view *v, struct slice domain);
/* Whether the address has no recipient, but would have one if a postmaster were named. Call it before store_list_end. */
[[nodiscard]] bool store_list_awaits_postmaster(const struct store_list *l);
/* Visits the postmaster addresses that are missing, among those of the cluster and of the first `domains_max` domains. */
void store_postmasters_missing(struct store_view *v, unsigned domains_max,
                               void (*each)(void *arg, struct slice address), void *arg);

#endif
