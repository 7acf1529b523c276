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
#include "node/core/config/config.h"
#include "node/operations/balancers/view.h"

#define DRILL_PROBLEM_SETTING "member.drill_problem" /* the text of CONDITION_FAILOVER_DRILL_FAILED */
/* {started_day, refused_day}, counted from 1970 in the cluster's time zone. refused_day is the latest one since the last start. */
#define DRILL_SCHEDULE_SETTING "member.drill_schedule"

enum {
    DRILL_RECORDS_KEPT = 1000, /* by count, so that no wrong clock can expire one */
    DRILL_AWAY_MS = 10000,
    DRILL_PENDING_S = 30, /* the limit of each step's first phase */
    DRILL_DAY_S = 86400,
    DRILL_HOUR_S = 3600,
};

json_t *drill_record_read(struct store_view *v);                    /* the latest one as a new reference, or NULL */
json_t *drill_record_find(struct store_view *v, json_int_t number); /* likewise, of any drill that is kept */
json_t *drill_step(const json_t *run);                              /* the present one, borrowed */
bool drill_step_has(const json_t *step, const char *node);
void drill_omission_add(json_t *run, json_t *text); /* to not_rehearsed, once; takes the reference */

/* Ends the present step, keeps the record, and sets or clears the problem. */
disruption_ending drill_ending;

/* The record as operators get it, with totals. A new reference. */
json_t *drill_report(const json_t *run);
/* Those of the drills that started in this period, newest first. A new reference. */
json_t *drill_reports(struct store_view *v, int64_t since_ms, int64_t until_ms, size_t most);

/* ---- the plan: its steps, and whether it is safe to take them ---- */

/* One look at the cluster. All is borrowed. */
struct drill_scene {
    struct services *services;
    const struct config *config;
    struct store_view *view;
    const struct replication_status *status;
    const json_t *balancers; /* ways_view */
};

/* 0, or ERR_CONFLICT and why the step must not be taken now. */
int drill_safety_check(const struct drill_scene *s, const json_t *step, struct err_detail *e);

/* The record of a drill that starts now. zone: "" for each node in turn. by: NULL for the schedule. *run_r is a new reference, and
 * is also set if only the safety check fails. ERR_NOTFOUND: no such zone. ERR_CONFLICT: refused. */
int drill_plan(const struct drill_scene *s, const char *zone, const char *by, json_t **run_r, struct err_detail *e);

/* state may be NULL. local_s: the local time, as seconds since 1970. A start in the future was recorded with a wrong
 * clock, and is ignored; tomorrow may come from a change of the time zone. */
static inline bool drill_is_due(const json_t *state, int64_t local_s, int64_t every_days, int64_t hour)
{
    const int64_t days = local_s / DRILL_DAY_S - json_get_int(state, "started_day");
    return every_days > 0 && local_s % DRILL_DAY_S / DRILL_HOUR_S == hour && (days >= every_days || days < -1);
}

#endif
