/* The time of the cluster's last successful backup, for `mailctl status` and the metrics. It is a replicated setting, so every node
 * reports it, whichever node wrote the backup. Any thread. */
#ifndef NODE_BACKUP_AGE_H
#define NODE_BACKUP_AGE_H

#include "node/runtime/metrics.h"
#include "node/runtime/services.h"

/* Records that a backup has just been completed. Blocks; needs a quorum. */
int backup_age_reset(struct services *s, struct err_detail *e);
/* Milliseconds since then, by trusted time; negative if no backup is recorded, or its time is in the future. */
int64_t backup_age_ms(const struct services *s);
/* Whether users have mail, and no backup was ever recorded. */
bool backup_is_missing(const struct services *s);
/* Registers merlion_backup_age_seconds. */
void backup_age_metrics(struct metrics *m, struct services *s);
/* The time of a record that was made while the clocks were ahead. Its age is unknown, so no schedule waits for it. */
bool backup_time_is_future(int64_t time_ms, int64_t now_ms);

#endif
