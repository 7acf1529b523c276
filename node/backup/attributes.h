/* Restores the attributes of a removed account from a backup into the running cluster. Blocks. */
#ifndef NODE_BACKUP_ATTRIBUTES_H
#define NODE_BACKUP_ATTRIBUTES_H

#include "node/cluster/writes.h"

/* `was` is the account's id in the backup. An attribute that the re-created account has already is not replaced. */
int attributes_restore(struct services *s, struct waiter *w, struct store_view *backup, uint64_t was, uint64_t account,
                       struct err_detail *e);

#endif
