/* Ends the hold of quarantined items (store/quarantine.h) that have expired, so that their next attempt reports them as failed.
 * Only the leader does. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_QUARANTINE_H
#define NODE_OUTBOUND_QUEUE_QUARANTINE_H

#include "node/transport/outbound/queue/command.h"

struct quarantine {
    struct ground *ground;
    struct queue_command command;
    uint64_t after; /* the last item that was looked at; 0: start again */
};
void quarantine_tick(struct quarantine *q); /* a run of its background job */

#endif
