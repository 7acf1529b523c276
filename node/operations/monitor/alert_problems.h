/* Turns the cluster's problems (node/core/cluster/problems.h) into the conditions of alert_incidents.h. Pure. */
#ifndef NODE_MONITOR_ALERT_PROBLEMS_H
#define NODE_MONITOR_ALERT_PROBLEMS_H

#include "node/core/cluster/problems.h"
#include "node/operations/monitor/alert_incidents.h"

struct alert_problems {
    const struct replication_status *status;
    const struct alert_ledger *ledger;
    struct alert_observation *observation; /* `quorum` and `node` are read; `problems` and `away` are added to */
    bool probe_passes;                     /* on any node: a failing probe is grave only if mail works for none */
};

/* Adds the loss of the quorum, drained nodes, and that no node serves. */
void alert_problems_begin(struct alert_problems *p);
/* Afterwards, for each condition. */
void alert_problems_add(struct alert_problems *p, const struct condition *c);

void alert_problems_add_no_backup(struct alert_problems *p);

enum { ALERT_UNSERVED_SIZE = 400 };
/* Whether there is a quorum, and yet no node that is meant to serve clients is ready. The text is that of the problem. */
bool alert_no_node_serves(const struct alert_problems *p, char text_r[ALERT_UNSERVED_SIZE]);
bool alert_member_is_away(const struct member_status *m);
/* A new string: valid UTF-8 without control characters, whatever the text. */
json_t *alert_line(const char *text);

#endif
