/* Restores what only JMAP clients set, identities and the order of mailboxes, from a backup into the running cluster. Blocks. */
#ifndef NODE_BACKUP_JMAP_SETTINGS_H
#define NODE_BACKUP_JMAP_SETTINGS_H

#include "node/backup/scripts.h"

/* For a re-created account. `was` is its id in the backup. */
int jmap_identities_restore(const struct scripts_restore *x, uint64_t was, uint64_t account);
/* For a re-created mailbox. */
int jmap_sort_order_restore(const struct scripts_restore *x, const struct store_mailbox *was, uint64_t mailbox);

#endif
