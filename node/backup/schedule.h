/* Starts backups to the bucket when they are due, and reports their problems. Main loop. */
#ifndef NODE_BACKUP_SCHEDULE_H
#define NODE_BACKUP_SCHEDULE_H

#include "io/loop.h"
#include "node/runtime/services.h"

struct backup_schedule;
/* node and data: this node's name and data directory, which must outlive it. */
struct backup_schedule *backup_schedule_new(struct services *s, struct loop *loop, const char *node, const char *data);
/* Called regularly on a member. Only the leader starts a run; one that is under way survives a change of leader. */
void backup_schedule_tick(struct backup_schedule *b, const struct replication_now *now,
                          struct member_problems *problems);
void backup_schedule_stop(struct backup_schedule *b);  /* as jobs_stop */
void backup_schedule_free(struct backup_schedule **b); /* after the loop has ended; NULL is fine */

#endif
