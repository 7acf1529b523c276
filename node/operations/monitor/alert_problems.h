/* What to alert about: turns conditions into the problems of alert_incidents.h, by the table of conditions. Pure, except for the
 * file DIR/node/alive. */
#ifndef NODE_MONITOR_ALERT_PROBLEMS_H
#define NODE_MONITOR_ALERT_PROBLEMS_H

#include "node/core/cluster/problems.h"
#include "node/operations/monitor/alert_incidents.h"

/* Replaces o->problems: all warnings and critical conditions, a missing backup, the loss of the quorum, and drained nodes. */
void alert_problems_find(struct alert_observation *o, const struct alert_ledger *l);
/* A new string: valid UTF-8 without control characters, whatever the text. */
json_t *alert_line(const char *text);

/* A total outage is a period in which no node ran, so that no alert could leave. Each node knows its own last absence from
 * DIR/node/alive, which has one line: the version (1), a time in ms, and `running` or `stopped`. The outage is what the absences of a
 * quorum have in common. */
struct alert_alive {
    int64_t clock_ms; /* when the node last could send alerts; 0: never */
    bool stopped;     /* it then shut down in order */
};

/* All zero if the file is missing or damaged. */
struct alert_alive alert_alive_read(const char *data_dir);
/* Overwrites the file in place without waiting for the disk, and ignores errors. Any thread. */
void alert_alive_write(const char *data_dir, struct alert_alive alive);

/* answers: of all nodes that can be reached, at least a quorum. Each has "node", and may have "absence": {from_ms, to_ms, back_ms,
 * silenced_until_ms, stopped, rebooted}, where back_ms is when it had a quorum again. crashes: from crash_report.
 * Returns the new record of the incident, or NULL if there was no outage or the ledger has it. */
json_t *alert_outage_find(json_t *const *answers, unsigned n, const json_t *crashes, const struct alert_ledger *l,
                          const struct alert_observation *o);

#endif
