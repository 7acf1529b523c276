/* The limits of a domain inside the state machine (store/domain_limits.h). Applier thread, inside a batch. Each function takes a
 * canonical address, which must not lie in the map, and concerns its domain. Checks write nothing, and return 0 or a refusal. */
#ifndef STORE_APPLY_DOMAIN_LIMITS_H
#define STORE_APPLY_DOMAIN_LIMITS_H

#include "store/apply/state.h"

int domain_storage_check(struct store *s, struct slice address, const char **why_r); /* ERR_QUOTA */
uint64_t domain_quota(struct store *s, struct slice address);                        /* DOMAIN_QUOTA */
uint64_t domain_measured(struct store *s, struct slice address);                     /* DOMAIN_MEASURED */
bool domain_suspended(struct store *s, struct slice address);
/* The same for an envelope sender, which may be any text. */
bool domain_of_sender_suspended(struct store *s, struct slice sender);

uint64_t domain_rate(struct store *s, struct slice address);                                         /* DOMAIN_RATE */
int domain_rate_check(struct store *s, struct slice address, size_t recipients, const char **why_r); /* ERR_BUSY */
void domain_rate_count(struct store *s, struct slice address, size_t recipients);

bool domain_has_several_users(struct store *s, struct slice address);
/* Is there room for one more user? ERR_QUOTA if not. */
int domain_users_check(struct store *s, struct slice address, const char **why_r);
/* Call these before the address record is written or deleted. */
void domain_users_add(struct store *s, struct slice address);
void domain_users_remove(struct store *s, struct slice address);

#endif
