/* What is wrong in the cluster, out of what its members say of themselves: a line each for mailctl status, and for the status page
 * with what to do. Any thread. */
#ifndef NODE_CLUSTER_PROBLEMS_H
#define NODE_CLUSTER_PROBLEMS_H

#include "node/core/runtime/services.h"
#include "replication/condition.h"

/* Appends the problems of the whole cluster to s->conditions, which has those of its members. */
void problems_find(const struct replication_status *s, struct services *services);

/* False: the member's figures are unknown, even if its link is up. */
bool problems_member_answers(const struct member_status *m);
/* The state to show: "out-of-service" for a node that replicates well, but has left some duty to the others. */
const char *problems_member_state(const struct member_status *m);

/* The part of problems_find that compares the nodes' limits: one problem for each limit that differs. */
void problems_find_limits(const struct replication_status *s, struct conditions *out);
/* Whether that covers this key of maild.conf. */
bool problems_compare_limit(const char *key);

struct problem_advice {
    char title[400];  /* "node3 is unreachable" */
    char advice[600]; /* sentences, commands in them between backquotes; "": none */
    /* Static texts. A released `command` never changes, since scripts run it; that of a new code must only look. */
    const char *command; /* shows more; "": none */
    const char *fix;     /* the command that repairs, with placeholders in capitals; "": none */
    const char *runbook; /* page and anchor, relative to docs/: "runbooks/disk-full.md#free-disk-space" */
    bool here;           /* the commands may be given on any node; else on that one */
    bool grave;          /* mail stands still, or is in danger */
};
/* led: there is a leader. False: nothing to show, as another problem says more. */
bool problem_explain(const struct condition *c, bool led, struct problem_advice *a_r);

#endif
