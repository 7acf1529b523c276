/* The replicated records of failover drills (docs/internals/formats.md): the latest one, which nodes advance by compare-and-set, and
 * those that have ended. Any thread. A record is JSON; members may be added, and unknown ones are kept.
 *
 *   {number, state: running | passed | failed | canceled, error, by, scheduled, zone, started_ms, ended_ms, not_rehearsed: [text],
 *    id, name, renewed, deadline_ms,   of the lock (node/core/cluster/disruption.h)
 *    step, phase_ms,    the index of the present step, and when that got its state
 *    steps: [{kind: serve | away, nodes: [name], witness, state, detail,
 *             leader, balancer,    which of the nodes gets the leadership, and which the shared address; "": none
 *             moved,               another node had the address
 *             protocols: [name], sent, lost, unchecked, wait_ms,
 *             away_ms,             when the nodes are to stop
 *             boots: {name: replication_now.boot}, absent: {name: ms}}]} */
#ifndef NODE_DRILL_RECORD_H
#define NODE_DRILL_RECORD_H

#include "node/core/cluster/disruption.h"

#define DRILL_PROBLEM_SETTING "member.drill_problem" /* the text of CONDITION_FAILOVER_DRILL_FAILED */
#define DRILL_SCHEDULE_SETTING "member.drill_schedule"

enum {
    DRILL_RECORDS_KEPT = 1000, /* by count, so that no wrong clock can expire one */
    DRILL_AWAY_MS = 10000,
    DRILL_PENDING_S = 30, /* the limit of each step's first phase */
};

json_t *drill_record_read(struct store_view *v);                    /* the latest one as a new reference, or NULL */
json_t *drill_record_find(struct store_view *v, json_int_t number); /* likewise, of any drill that is kept */
json_t *drill_step(const json_t *run);                              /* the present one, borrowed */
bool drill_step_has(const json_t *step, const char *node);

/* Ends the present step, keeps the record, and sets or clears the problem. */
disruption_ending drill_ending;

/* The record as operators get it, with totals. A new reference. */
json_t *drill_report(const json_t *run);
/* Those of the drills that started in this period, newest first. A new reference. */
json_t *drill_reports(struct store_view *v, int64_t since_ms, int64_t until_ms, size_t most);

#endif
