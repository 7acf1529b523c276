/* The running cluster as the target of a load (store/account_load.h), with the message bodies from a backup. Belongs to the thread
 * of the restore; all calls block. */
#ifndef NODE_TRANSFER_RESTORE_TARGET_H
#define NODE_TRANSFER_RESTORE_TARGET_H

#include "node/transfer/backup/repair.h"
#include "store/account_load.h"

struct restore_target {
    struct load_target target;
    struct repair repair;
    struct backup_progress progress;
    uint64_t lost; /* messages without an intact body */

    struct waiter waiter;
    uint64_t voters; /* at the last commit */
    struct write_body bodies[LOAD_BATCH_MAX];
    unsigned n;
};

/* The caller has set t->repair, and zeroed the rest. */
void restore_target_init(struct restore_target *t);
/* Takes and returns the status of the restore, as repair_finish does. */
int restore_target_close(struct restore_target *t, int status);

#endif
