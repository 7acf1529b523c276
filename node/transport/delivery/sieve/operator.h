/* The operator's part in Sieve: the scripts behind `mailctl user vacation` and `mailctl user forward`, and the policy on where
 * users may forward mail. Any thread. */
#ifndef NODE_DELIVERY_SIEVE_OPERATOR_H
#define NODE_DELIVERY_SIEVE_OPERATOR_H

#include "store/sieve.h"

/* The setting for redirect and notify in users' own scripts and forwards: `any` (the default), `local` or `none`. It does
 * not stop a forward that an operator set, or the scripts of the cluster and of domains. */
#define SIEVE_REDIRECT_SETTING "sieve.redirect"

/* NULL if a user's script may redirect or notify to this address, otherwise the reason as a static phrase. */
const char *sieve_forward_denied(struct store_view *v, struct slice address);
/* The setting sieve.max_redirects. */
unsigned sieve_redirects_max(struct store_view *v);
/* Whether a script of the account could file into the mailbox. The view becomes that account's (store_view_as). */
bool sieve_mailbox_accepts(struct store_view *v, uint64_t account, struct slice name);

/* The vacation script has no dates: it only runs while this is true. */
bool sieve_operator_vacation_active(const struct store_vacation *vacation, int64_t now_ms);
/* These append the source of a script. The vacation script runs first, then the forward script, then the user's own. */
void sieve_operator_vacation_write(const struct store_vacation *vacation, struct buf *out);
void sieve_operator_forward_write(const struct store_forward *forward, struct buf *out);

#endif
