/* The background job that writes this node's pending account activity (node/identity/auth/activity_table.h) to the accounts' records, in
 * batches. A record is replaced only if no other node has changed it meanwhile, and unusual use is reported by
 * the node whose write succeeded, so once for the cluster. It writes nothing while no user is active. */
#ifndef NODE_MAINTENANCE_ACTIVITY_WRITER_H
#define NODE_MAINTENANCE_ACTIVITY_WRITER_H

#include "node/core/background/job.h"
#include "node/core/runtime/metrics.h"

struct activity_writer;

/* After logins_open. hostname: the sender's domain in notices; must outlive the writer. */
struct activity_writer *activity_writer_new(struct services *s, const char *hostname, struct metrics *m);
/* Activity that is not due when the node stops is lost. */
extern const struct background_calls activity_writer_job;

#endif
