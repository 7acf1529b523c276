/* One backup to a directory of this node. Blocks. */
#ifndef NODE_BACKUP_DIRECTORY_RUN_H
#define NODE_BACKUP_DIRECTORY_RUN_H

#include "node/transfer/backup/job.h"
#include "node/transfer/backup/out.h"
#include "node/transfer/backup/records.h"

/* On the thread of `job`. Waits for this node's other run, if any. Records the outcome in the cluster, and logs it.
 * Changes `o` to what the directory requires: see encryption.h, and one whose last restore point lacks the keys never gets them.
 * *is_recorded_r false: the backup is complete, but e says why its age was not recorded. */
int directory_run(struct services *s, const struct backup_destination *d, struct backup_order *o, struct job *job,
                  struct backup_result *r, bool *is_recorded_r, struct err_detail *e);

#endif
