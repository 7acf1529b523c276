/* Whether this node's attempts to reach things outside the cluster succeed, for node/operations/balancers/report.c. One table for the
 * process. Any thread. */
#ifndef NODE_RUNTIME_REACH_H
#define NODE_RUNTIME_REACH_H

#include <stdint.h>

constexpr unsigned REACH_MAX = 16; /* the entry with the oldest result makes room */

struct reach {
    char name[80];     /* for people, and the same on every node */
    unsigned failures; /* in a row; 0: the last attempt has succeeded */
    bool has_succeeded;
    int64_t failing_ms, last_ms; /* steady: when the first of these failures began, and the last attempt */
};

struct reaches {
    unsigned n;
    struct reach list[REACH_MAX];
};

/* is_reached: something answered, if only with an error. began_ms: steady; a timeout says nothing about a later time. */
void reach_note(const char *name, bool is_reached, int64_t began_ms);
/* Leaves out failures that are no longer tested, as after a change of the settings. */
void reaches_get(struct reaches *all_r);

#endif
