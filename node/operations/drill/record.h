/* The replicated records of failover drills (docs/internals/formats.md): the latest one, which nodes advance by compare-and-set, and
 * those that have ended. Any thread. A record is JSON; members may be added, and unknown ones are kept.
 *
 *   {number, state: running | passed | failed | canceled, error, by, scheduled, zone, started_ms, ended_ms, not_rehearsed: [text],
 *    renewed,           the setting renewed.time at the start
 *    step, phase_ms,    the index of the present step, and when that got its state
 *    steps: [{kind: serve | away, nodes: [name], witness, state, detail,
 *             leader, balancer,    which of the nodes gets the leadership, and which the shared address; "": none
 *             moved,               another node had the address
 *             protocols: [name], sent, lost, unchecked, wait_ms,
 *             away_ms,             when the nodes are to stop
 *             boots: {name: replication_now.boot}, absent: {name: ms}}]} */
#ifndef NODE_DRILL_RECORD_H
#define NODE_DRILL_RECORD_H

#include "base/json_string.h"
#include "node/core/cluster/setting.h"
#include "store/store.h"

#define DRILL_PROBLEM_SETTING "member.drill_problem" /* the text of CONDITION_FAILOVER_DRILL_FAILED */
#define DRILL_SCHEDULE_SETTING "member.drill_schedule"

enum {
    DRILL_RECORDS_KEPT = 1000, /* by count, so that no wrong clock can expire one */
    DRILL_AWAY_MS = 10000,
};

/* The latest record as a new reference, or NULL. stored_r, which may be NULL, gets its bytes, in the arena. */
json_t *drill_record_read(struct store_view *v, struct arena *a, struct slice *stored_r);
json_t *drill_record_find(struct store_view *v, json_int_t number); /* likewise, of any drill that is kept */
bool drill_is_running(const json_t *run);                           /* run may be NULL */
json_t *drill_step(const json_t *run);                              /* the present one, borrowed */
bool drill_step_has(const json_t *step, const char *node);

/* Ends the run and its present step. Takes the reference to `error`, which may be NULL. */
void drill_end(json_t *run, const char *state, json_t *error, int64_t now_ms);

/* Replaces the latest record, unless it is no longer `stored`. If the run has ended, it is also kept, and sets or clears the problem. */
void drill_record_command(const json_t *run, struct slice stored, struct arena *a, struct setting_command *command_r);

/* The record as operators get it, with totals. A new reference. */
json_t *drill_report(const json_t *run);
/* Those of the drills that started in this period, newest first. A new reference. */
json_t *drill_reports(struct store_view *v, int64_t since_ms, int64_t until_ms, size_t most);

#endif
