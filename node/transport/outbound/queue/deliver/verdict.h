/* What an attempt came to: delivered, deferred until when, failed, or deferred for too long, which is failed; who is
 * told. Decided from the outcomes of its recipients, logged and counted. The queue's thread.
 *
 * Three things sound alike: a host's last word on a recipient is a `struct smtp_outcome`; the verdict on the leg is made
 * of those, here; node/transport/outbound/queue/commit.c takes verdicts of many legs into one QueueOutcome command, which
 * store/apply/op_queue_outcome.c applies. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_VERDICT_H
#define NODE_OUTBOUND_QUEUE_DELIVER_VERDICT_H

#include "node/transport/outbound/queue/deliver/attempt.h"
#include "node/transport/outbound/queue/deliver/metrics.h"
#include "store/command.pb-c.h"

struct verdict {
    Merlion__QueueLegOutcome *packed;
    int *notices; /* by recipient: a DSN action, or -1; NULL: nobody is told anything */
    int64_t now_ms;
};
/* Once an attempt; what it returns lives in the attempt's arena. */
struct verdict verdict_reach(struct attempt *a, struct queue_metrics *m);

#endif
