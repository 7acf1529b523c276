/* Decides whether an account in a backup and one in the running cluster are the same account. An address can be reused, and ids
 * coincide between clusters and between the two sides of a forced recovery, so an account is identified by its id together with its
 * creation time. An account that a restore re-creates inherits the identity of the original. Any thread. */
#ifndef NODE_BACKUP_ACCOUNT_IDENTITY_H
#define NODE_BACKUP_ACCOUNT_IDENTITY_H

#include "node/cluster/writes.h"

/* Looks up the backup's account `was` in the running cluster. 0: it is account *id_r, which may have been renamed. ERR_NOTFOUND: its
 * address is unused. ERR_CONFLICT: that belongs to the different account *id_r, or (0) to an alias. */
int account_identity_find(struct store *live, struct store_view *backup, const struct store_account *was,
                          uint64_t *id_r);
/* The backup's account that an operator means by its present address, or else by its address in the backup. 0 or ERR_NOTFOUND. */
int account_identity_named(struct store *live, struct store_view *backup, struct slice address,
                           struct store_account *was_r);
/* The present address of an account; if there is none, `otherwise` in its primary domain. The caller frees it. */
char *account_identity_address(struct store *live, uint64_t id, struct slice otherwise);
/* Records that the new account `id` was re-created from `was`. Blocks. */
int account_identity_inherit(struct services *s, struct waiter *w, struct store_view *backup,
                             const struct store_account *was, uint64_t id, struct err_detail *e);

#endif
