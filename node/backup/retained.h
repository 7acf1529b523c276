/* The retained deleted mail of an account that is being restored. A message that was deleted from the target mailbox and is still
 * retained is undeleted instead of appended. That removes its retained copy, so a later `mailctl undelete` cannot add it a second
 * time. Runs on the restore's thread, and blocks. */
#ifndef NODE_BACKUP_RETAINED_H
#define NODE_BACKUP_RETAINED_H

#include "node/backup/message_index.h"
#include "node/cluster/writes.h"

struct retained {
    struct services *services;
    struct waiter *waiter;
    struct err_detail *e;
    uint64_t account; /* in the running cluster */
    int64_t since_ms; /* mail deleted before this time is ignored */
    struct message_index index;
};

/* Fills the index, which the caller closes. The caller sets all other fields first. */
int retained_load(struct retained *r);
/* A retained copy of this message that was deleted from this mailbox, or NULL. Each copy is returned once. */
const struct message_entry *retained_take(struct retained *r, const char *mailbox, uint64_t email_id);
/* Undeletes those of the n <= STORE_STEP copies that are not NULL. Sets to NULL each one that could not be undeleted, for example
 * because its retention has just expired. *voters_r: as for write_command; unchanged if there was nothing to undelete. */
int retained_undelete(struct retained *r, const char *mailbox, const struct message_entry **copies, unsigned n,
                      uint64_t *voters_r);

#endif
