/* What is wrong in the cluster, out of what its members say of themselves: a line each for mailctl status, and for the status page
 * with what to do. Any thread. */
#ifndef NODE_CLUSTER_PROBLEMS_H
#define NODE_CLUSTER_PROBLEMS_H

#include "node/runtime/services.h"

/* `what` is valid during the call: "unreachable", "its clock is 75 s ahead: set it, …". */
typedef void problem_each(void *arg, const char *node, struct slice what);
void problems_find(const struct replication_status *s, struct services *services, problem_each *each, void *arg);

/* The part of problems_find that compares the nodes' limits: one problem for each limit that differs. */
void problems_find_limits(const struct replication_status *s, problem_each *each, void *arg);

struct problem_advice {
    char title[400];  /* "node3 does not answer" */
    char advice[600]; /* sentences, commands in them between backquotes; "": none */
    char command[96]; /* that helps to mend it, or shows more; "": none */
    bool here;        /* the command may be given on any node; else on that one */
    bool grave;       /* mail stands still, or is in danger */
};
/* led: there is a leader. False: nothing to show, as another problem says more. */
bool problem_explain(const char *node, struct slice what, bool led, struct problem_advice *a_r);

#endif
