/* A lane for each account: so many of its tickets are under way at once, and the others wait in the order in which they came.
 * Any thread. */
#ifndef NODE_RUNTIME_LANES_H
#define NODE_RUNTIME_LANES_H

#include "base/list.h"
#include "base/task.h"

#include <stdint.h>

struct lanes;
struct lanes *lanes_new(unsigned width);
void lanes_free(struct lanes **l);

struct ticket {
    struct task task;
    struct task_queue *home;
    uint64_t account;
    struct list link; /* this and the rest are the lanes' */
    bool waits;
};
/* True: it is under way. Else it is when its task is posted home. */
bool lanes_enter(struct lanes *l, struct ticket *t);
void lanes_leave(struct lanes *l, struct ticket *t); /* one that is under way */

#endif
