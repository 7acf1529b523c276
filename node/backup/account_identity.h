/* Decides whether an account in a backup and one in the running cluster are the same account. An address can be reused, and ids
 * coincide between clusters and between the two sides of a forced recovery, so an account is identified by its id together with its
 * creation time. An account that a restore re-creates inherits the identity of the original. Any thread. */
#ifndef NODE_BACKUP_ACCOUNT_IDENTITY_H
#define NODE_BACKUP_ACCOUNT_IDENTITY_H

#include "node/cluster/writes.h"

/* Looks up the address of the backup's account `was` in the running cluster. 0: it is the same account. ERR_NOTFOUND: the address
 * is unused. ERR_CONFLICT: it belongs to another account or to an alias. *id_r: the account that has the address, or 0. */
int account_identity_find(struct store *live, struct store_view *backup, const struct store_account *was,
                          uint64_t *id_r);
/* Records that the new account `id` was re-created from `was`. Blocks. */
int account_identity_inherit(struct services *s, struct waiter *w, struct store_view *backup,
                             const struct store_account *was, uint64_t id, struct err_detail *e);

#endif
