/* The sending limits of a user and of the user's domain (store/sending_limit.h). Applier thread, inside a batch. */
#ifndef STORE_APPLY_SENDING_RATE_H
#define STORE_APPLY_SENDING_RATE_H

#include "store/apply/state.h"

/* Whether the account may send to so many more remote recipients: 0 or ERR_BUSY. */
[[nodiscard]] int sending_rate_check(struct store *s, const struct account *a, size_t recipients, const char **why_r);
void sending_rate_count(struct store *s, const struct account *a, size_t recipients);

#endif
