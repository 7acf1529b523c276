/* Reports a node that has no capacity for more clients. The accepting loop's thread. */
#ifndef NODE_LISTENER_CAPACITY_H
#define NODE_LISTENER_CAPACITY_H

#include <stdbool.h>

struct listeners;
struct conditions;
struct session_limits;

/* Call it several times a second. */
void listeners_problems(struct listeners *l, struct conditions *out);
/* Whether that has found the node at a limit. */
bool listeners_are_full(const struct listeners *l);
/* The keys of maild.conf, such as "[limits] connections", that have cost a client its connection since the start. */
enum { LISTENERS_LIMITS = 4 };
unsigned listeners_limits_reached(const struct listeners *l, const char *ids_r[LISTENERS_LIMITS]);
/* New sessions get these limits, which must outlive them. Any thread. */
void listeners_limits_set(struct listeners *l, const struct session_limits *limits);

#endif
