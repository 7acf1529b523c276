/* Starts backups to the bucket and restore drills when they are due, and reports the bucket's problems. Main loop. */
#ifndef NODE_BACKUP_SCHEDULE_H
#define NODE_BACKUP_SCHEDULE_H

#include "io/loop.h"
#include "node/core/backup/bucket_state.h"
#include "node/core/background/job.h"

struct backup_schedule;
/* node and data: this node's name and data directory, which must outlive it. reserve_bytes: disk_reserve_mb. */
struct backup_schedule *backup_schedule_new(struct services *s, struct loop *loop, const char *node, const char *data,
                                            uint64_t reserve_bytes);
/* Three jobs with that state. The leader starts backups and drills of the bucket, which survive a change of leader. Without a
 * bucket, the node that made the last directory backup drills that. After a pairing, each node repeats its daily directory backups. */
extern const struct background_calls bucket_backup_job, restore_drill_job, pairing_backup_job;
/* On the leader, once it has the cluster's time. */
void backup_schedule_problems(const struct services *s, struct conditions *problems);
/* Why a schedule that the operator has set cannot run, and after a colon what to do; NULL if all can. Any thread. */
const char *backup_schedule_obstacle(const struct services *s);

#endif
