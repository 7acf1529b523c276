/* The state machine that turns problems into incidents. Pure.
 *
 *   none ──(a condition is due)──► firing ──(all its conditions have ended)──► resolved ──(one is due)──► firing …
 *                                   ▲  │ update: a further condition is due, or the grave ones have ended
 *                                   └──┘
 *
 * A condition is a problem, whichever nodes have it. Its level rises with the time for which it is present, and falls twice as
 * fast while it is absent, or a quarter as fast if it is grave. It is due when the level reaches the delay,
 * and has ended when it has been absent for the delay.
 * Conditions of one group share an incident. Every node keeps its own levels, by elapsed time, so that any can take over and
 * no wall clock matters.
 *
 * An incident's record has group, id, rev, first_rev, problems (by condition), grave, regraded (its severity has changed),
 * since_ms, by, quorum, and after its end ended_ms and channels. rev is even while it fires and odd afterwards, and grows with
 * each notification of the group. So both sides of a partition give an incident the same id. One that was over before it could
 * be sent has over_ms (alert_outage.h). */
#ifndef NODE_MONITOR_ALERT_INCIDENTS_H
#define NODE_MONITOR_ALERT_INCIDENTS_H

#include "node/operations/monitor/alert_ledger.h"

#define ALERT_GROUP_SERVICE "service"
#define ALERT_NO_QUORUM "no-quorum" /* a condition */
#define ALERT_NO_BACKUP "no-backup" /* a condition, its code and group, and a notice */

enum { ALERT_ROUND_MAX_MS = 5000 };

/* One look at the cluster. All is borrowed. */
struct alert_observation {
    /* By condition: {group, code, nodes, title, advice, command, fix, runbook, grave}, and "planned" for a drained node. */
    json_t *problems;
    json_t *away;    /* its keys are the nodes that did not answer, whose own problems are therefore unknown */
    json_t *answers; /* by node: {not_ready, not_read_ready}, each a reason or "". May be NULL, or lack any of it */
    bool quorum;     /* without one, only the group "service" is judged */
    int64_t elapsed_ms, delay_ms, drain_ms, no_backup_ms;
    int64_t clock_ms; /* for dates and the silence */
    const char *node;
    json_t *channels;   /* its keys are their ids */
    char id_suffix[24]; /* of new incidents: a restored copy has the cluster ID and the channels of the original */
};

/* The time between observations. */
int64_t alert_round_ms(int64_t delay_ms);

/* conditions: an object that the caller keeps between observations, empty at first. On every node. */
void alert_conditions_advance(json_t *conditions, const struct alert_ledger *l, const struct alert_observation *o);
int64_t alert_condition_level_ms(const json_t *conditions, const char *key);
/* Afterwards, on one node: opens, updates and ends incidents. */
void alert_incidents_decide(const json_t *conditions, struct alert_ledger *l, const struct alert_observation *o);

/* The record of the group's next incident, without its problems. last: its present record, or NULL. */
json_t *alert_incident_new(const char *group, const json_t *last, int64_t since_ms, const struct alert_observation *o);
bool alert_incident_is_open(const json_t *incident);
/* The record of the silence if it is in force, else NULL. */
const json_t *alert_silence(const struct alert_ledger *l, int64_t clock_ms);
bool alert_is_silenced(const struct alert_ledger *l, const json_t *problem, int64_t clock_ms);

/* The revision of the incident that the channel is to get next; 0: none. A channel that has missed all of it gets the alert and
 * then its end. */
json_int_t alert_incident_owed(const struct alert_ledger *l, const json_t *incident, const char *channel);
void alert_incident_sent(struct alert_ledger *l, const json_t *incident, const char *channel, json_int_t rev);

#endif
