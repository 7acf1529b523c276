/* The time of the cluster's last successful backup, for `mailctl status` and the metrics. It is a replicated setting, so every node
 * reports it, whichever node wrote the backup. Any thread. */
#ifndef NODE_BACKUP_AGE_H
#define NODE_BACKUP_AGE_H

#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"

/* What a backup that starts now will contain. */
struct backup_start {
    uint64_t modseq;   /* at least the changes up to this one */
    uint64_t pairings; /* store_pairings_checksum */
};
struct backup_start backup_start_read(const struct services *s);

/* Records that a backup has just been completed. Blocks; needs a quorum. */
int backup_age_reset(struct services *s, const struct backup_start *start, struct err_detail *e);
/* Whether a backup is recorded, or a bucket for them is configured. */
bool backup_is_in_use(struct store_view *v);
/* Whether a complete backup has the change with that MODSEQ and state time, or the cluster is backed up by other means. */
bool backup_has_change(struct store_view *v, uint64_t modseq, int64_t time_ms);
/* Milliseconds since then, by trusted time; negative if no backup is recorded, or its time is in the future. */
int64_t backup_age_ms(const struct services *s);
/* Registers merlion_backup_age_seconds. */
void backup_age_metrics(struct metrics *m, struct services *s);
/* The time of a record that was made while the clocks were ahead. Its age is unknown, so no schedule waits for it. */
bool backup_time_is_future(int64_t time_ms, int64_t now_ms);

#endif
