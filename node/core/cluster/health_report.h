/* The cluster's health for people, as /status.json and `cluster health` give it: nodes, problems with advice, mail and the queue.
 * It has counts and the names of nodes, but no users, addresses or subjects. Main thread. */
#ifndef NODE_CLUSTER_HEALTH_REPORT_H
#define NODE_CLUSTER_HEALTH_REPORT_H

#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"

#include <jansson.h>

struct health_report;

/* All that this points to outlives the report. */
struct health_report_source {
    struct services *services;
    struct task_queue *home;
    const char *node;
    const char *const *not_ready; /* why this node cannot write; NULL there if it can */
    const struct replication_now *now;
};

struct health_report *health_report_new(const struct health_report_source *source);
/* A few times a second, on a member. Once a second, it asks the others. */
void health_report_tick(struct health_report *r);
/* From their last answers, which are at most two seconds old. Borrowed until the loop turns, and not to be changed. */
json_t *health_report_get(struct health_report *r);
/* Registers merlion_problems and merlion_queue_quarantined. */
void health_report_metrics(struct health_report *r, struct metrics *m);
/* After the loop has ended. */
void health_report_free(struct health_report **r);

/* A new array for `problems` in the report, from s->conditions. What all nodes that answer share is one element. Pure. */
json_t *health_report_problems(const struct replication_status *s);

#endif
