/* The queue's metrics. Totals are of the whole cluster's queue, as this node's state shows them; outcomes are this
 * node's. Destinations are as many as there are label sets at most: the first ones that are busy. The queue's thread, but
 * what is said to be for any thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_METRICS_H
#define NODE_OUTBOUND_QUEUE_DELIVER_METRICS_H

#include "node/transport/outbound/queue/deliver/body.h"
#include "node/core/runtime/metrics.h"
#include "protocol/smtp/client.h"

struct queue_metrics;

struct queue_metrics *queue_metrics_new(struct metrics *m, const struct queue_bodies *bodies);
void queue_metrics_free(struct queue_metrics **x); /* when nobody asks for metrics any more */
/* One recipient, delay_ms after its message was accepted. */
void queue_metrics_count(struct queue_metrics *x, struct slice destination, enum smtp_outcome_kind kind,
                         int64_t delay_ms);
void queue_metrics_refresh(struct queue_metrics *x, struct store_view *v, int64_t now_ms);

#endif
