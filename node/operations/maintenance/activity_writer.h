/* The thread that writes this node's pending account activity (node/identity/auth/activity_table.h) to the accounts' records, in
 * batches, once a second. A record is replaced only if no other node has changed it meanwhile, and unusual use is reported by
 * the node whose write succeeded, so once for the cluster. It writes nothing while no user is active. */
#ifndef NODE_MAINTENANCE_ACTIVITY_WRITER_H
#define NODE_MAINTENANCE_ACTIVITY_WRITER_H

#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"

struct activity_writer;

/* After logins_open, once the node is a member. hostname: the sender's domain in notices; must outlive the writer. */
struct activity_writer *activity_writer_start(struct services *s, const char *hostname, struct metrics *m);
/* Before replication stops. Waits for a write under way; activity that was not due is lost. NULL is fine. */
void activity_writer_stop(struct activity_writer **w);

#endif
