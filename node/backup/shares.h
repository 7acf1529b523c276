/* Who may do what in whose mailboxes, out of a backup into the running cluster. Rights of or for users who are gone stay away,
 * also if another account has their address now. */
#ifndef NODE_BACKUP_SHARES_H
#define NODE_BACKUP_SHARES_H

#include "node/cluster/writes.h"

struct shares_in {
    struct services *services;
    struct waiter *waiter;
    struct store_view *was; /* the backup's */
    struct err_detail *e;
};
/* Of a user who was made anew: with whom he shared, and who shared with him. account: in the backup. Blocks. */
int shares_user(const struct shares_in *x, uint64_t account);
/* Of a mailbox that was made anew: what members may do there alone. mailbox: the living one. Blocks. */
int shares_mailbox(const struct shares_in *x, const struct store_mailbox *was, uint64_t mailbox);

#endif
