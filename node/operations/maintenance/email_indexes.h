/* Builds the JMAP index of every account while quorum_loss.read is on. Otherwise an account gets it with its first JMAP request, which
 * is a write, so a user of IMAP could not turn to webmail without a quorum. A job of the leader, on a thread. */
#ifndef NODE_MAINTENANCE_EMAIL_INDEXES_H
#define NODE_MAINTENANCE_EMAIL_INDEXES_H

#include "node/core/background/job.h"

/* The state is a uint64_t, 0 at first: the last account that the pass has dealt with. */
int email_indexes_run(struct background_job *job);

#endif
