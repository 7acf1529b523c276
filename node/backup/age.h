/* The time of the cluster's last successful backup, for `mailctl status` and the metrics. It is a replicated setting, so every node
 * reports it, whichever node wrote the backup. Any thread. */
#ifndef NODE_BACKUP_AGE_H
#define NODE_BACKUP_AGE_H

#include "node/runtime/metrics.h"
#include "node/runtime/services.h"

/* Records that a backup has just been completed. Blocks; needs a quorum. */
int backup_age_reset(struct services *s, struct err_detail *e);
/* Milliseconds since then, by the cluster's clock; negative if no backup is recorded. */
int64_t backup_age_ms(const struct services *s);
/* Registers merlion_backup_age_seconds. */
void backup_age_metrics(struct metrics *m, struct services *s);

#endif
