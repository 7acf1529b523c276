/* Reports a node that has no capacity for more clients. The accepting loop's thread. */
#ifndef NODE_LISTENER_CAPACITY_H
#define NODE_LISTENER_CAPACITY_H

#include <stdbool.h>

struct listeners;
struct member_problems;
struct session_limits;

/* Call it several times a second. */
void listeners_problems(struct listeners *l, struct member_problems *out);
/* Whether that has found the node at a limit. */
bool listeners_are_full(const struct listeners *l);
/* New sessions get these limits, which must outlive them. Any thread. */
void listeners_limits_set(struct listeners *l, const struct session_limits *limits);

#endif
