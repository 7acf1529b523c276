/* The state machine that turns problems into incidents, and the ledger that keeps them. Pure.
 *
 *   none ───(a problem is due)───► firing ───(all its problems have ended)───► resolved ──(one is due)──► firing …
 *                                   ▲  │ update: a further problem is due, or the grave ones have ended
 *                                   └──┘
 *
 * A problem is a condition, whichever nodes have it. Its level rises with the time for which it is present, and falls twice as
 * fast while it is absent, or a quarter as fast if it is grave. It is due when the level reaches the delay,
 * and has ended when it has been absent for the delay.
 * Problems of one group share an incident. Every node keeps its own levels, by elapsed time, so that any can take over and
 * no wall clock matters.
 *
 * An incident's record has group, id, rev, first_rev, problems (by key), grave, regraded (its severity has changed),
 * since_ms, by, quorum, and after its end ended_ms and channels. rev is even while it fires and odd afterwards, and grows with
 * each notification of the group. So both sides of a partition give an incident the same id. One that was over before it could
 * be sent has over_ms (alert_problems.h). */
#ifndef NODE_MONITOR_ALERT_INCIDENTS_H
#define NODE_MONITOR_ALERT_INCIDENTS_H

#include "base/list.h"
#include "node/operations/monitor/alert_channel.h"

enum { ALERT_ROUND_MAX_MS = 5000 };

/* What the nodes know about alerts. It cannot be replicated state, because it changes without a quorum. It is a JSON object of
 * records, which the nodes exchange and merge: of two records with one key, that with the higher "rev" wins.
 *
 *   incident/GROUP       the group's last incident
 *   sent/GROUP/CHANNEL   rev is that of the last notification that the channel has accepted
 *   channel/CHANNEL      {failures, error, node}: failures in a row, and the node that sends next
 *   test/CHANNEL/NODE    {error}: why `alert test` failed there; no error once it has worked again. The heartbeat has one too
 *   drain/NODE           {on}: the operator has drained the node
 *   silence              {from_ms, until_ms, all}
 *
 * A record is never changed in place. Unknown keys and members are kept, and missing members read as "" or 0. */
struct alert_ledger {
    json_t *records, *incidents; /* the second has those of incidents again, by group */
    bool unsaved, unannounced;   /* set by any change, and by a local one; the owner clears them */
};

/* The key is a format. Borrowed; NULL: there is none. */
[[gnu::format(printf, 2, 3)]] json_t *alert_ledger_get(const struct alert_ledger *l, const char *key, ...);
/* Takes the reference. A record without "rev" gets the next one. One that loses to the present record is dropped. */
[[gnu::format(printf, 3, 4)]] void alert_ledger_put(struct alert_ledger *l, json_t *record, const char *key, ...);
/* The form for disk and wire: {"version": 1, "records": {…}}, and the members of `more`, which it takes and which may be NULL. */
void alert_ledger_write(const struct alert_ledger *l, json_t *more, struct buf *out);
/* Ignores anything but that form, including NULL. Returns `packed`. */
json_t *alert_ledger_merge(struct alert_ledger *l, json_t *packed);

/* One look at the cluster. All is borrowed. */
struct alert_observation {
    const struct replication_status *status; /* with its conditions */
    /* By key: {group, code, nodes, title, advice, command, fix, runbook, grave}, and "planned" for what the operator is doing. */
    json_t *problems;
    bool quorum; /* without one, only the group "service" is judged */
    int64_t elapsed_ms, delay_ms, drain_ms, no_backup_ms;
    int64_t clock_ms; /* for dates and the silence */
    const char *node;
    const struct alert_channels *channels;
    char id_suffix[24]; /* of new incidents: a restored copy has the cluster ID and the channels of the original */
};

/* What a node remembers of a problem between observations. */
struct alert_level {
    struct list link;
    char *key;
    json_t *problem; /* as last seen */
    int64_t level_ms, age_ms, absent_ms;
    json_int_t ended_rev; /* of the incident, when the problem had last ended */
    unsigned episodes;    /* alerts that it was in */
    bool is_present, is_counted;
};

/* The time between observations. */
int64_t alert_round_ms(int64_t delay_ms);

/* levels: a list that the caller keeps between observations, empty at first. On every node. */
void alert_levels_advance(struct list *levels, const struct alert_ledger *l, const struct alert_observation *o);
/* All zero for an unknown key. */
const struct alert_level *alert_level_get(const struct list *levels, const char *key);
void alert_levels_close(struct list *levels);
/* Afterwards, on one node: opens, updates and ends incidents. */
void alert_incidents_decide(const struct list *levels, struct alert_ledger *l, const struct alert_observation *o);

/* The record of the group's next incident, without its problems. last: its present record, or NULL. */
json_t *alert_incident_new(const char *group, const json_t *last, int64_t since_ms, const struct alert_observation *o);
bool alert_incident_is_open(const json_t *incident);
json_t *alert_incident_problems(const json_t *incident); /* NULL unless it is open */
/* The record of the silence if it is in force, else NULL. */
const json_t *alert_silence(const struct alert_ledger *l, int64_t clock_ms);
bool alert_is_silenced(const struct alert_ledger *l, const json_t *problem, int64_t clock_ms);

/* The revision of the incident that the channel is to get next; 0: none. A channel that has missed all of it gets the alert and
 * then its end. */
json_int_t alert_incident_owed(const struct alert_ledger *l, const json_t *incident, const char *channel);
void alert_incident_sent(struct alert_ledger *l, const json_t *incident, const char *channel, json_int_t rev);

#endif
