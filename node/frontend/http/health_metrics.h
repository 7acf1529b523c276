/* The metrics of slow nodes, links and zones. Main loop. */
#ifndef NODE_HTTP_HEALTH_METRICS_H
#define NODE_HTTP_HEALTH_METRICS_H

#include "node/core/runtime/metrics.h"
#include "replication/health.h"

/* h is read at each output, and must outlive m's last one. */
void health_metrics_add(struct metrics *m, struct replication_health *h);

#endif
