/* The retained deleted mail of an account that is being loaded. A message that was deleted from the target mailbox and is still
 * retained is undeleted instead of appended. That removes its retained copy, so a later `mailctl undelete` cannot add it a second
 * time. Runs on the load's thread, and blocks. */
#ifndef STORE_ACCOUNT_RETAINED_COPIES_H
#define STORE_ACCOUNT_RETAINED_COPIES_H

#include "base/message_index.h"
#include "store/account_load.h"

/* Fills the index, which the caller closes. */
int retained_copies_index(struct account_load *l, struct message_index *index);
/* A retained copy of this message that was deleted from this mailbox, or NULL. Each copy is returned once. */
const struct message_entry *retained_copies_take(struct message_index *index, const char *mailbox, uint64_t email_id);
/* Has a purge removed a copy of this message from any mailbox? Only undoing the purge restores it. Each copy counts once. */
bool retained_copies_take_purged(struct message_index *index, uint64_t email_id);
/* Undeletes those of the n <= LOAD_BATCH_MAX copies that are not NULL. Sets to NULL each one that could not be undeleted, for
 * example because its retention has just expired. */
int retained_copies_undelete(struct account_load *l, char *mailbox, const struct message_entry **copies, unsigned n);

#endif
