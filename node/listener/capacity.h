/* Reports a node that has no capacity for more clients. The accepting loop's thread. */
#ifndef NODE_LISTENER_CAPACITY_H
#define NODE_LISTENER_CAPACITY_H

struct listeners;
struct member_problems;

/* Call it several times a second. */
void listeners_problems(struct listeners *l, struct member_problems *out);

#endif
