/* Lists and sets of conditions, for headers that only pass them on. replication/condition.h has the rest. */
#ifndef REPLICATION_CONDITION_LIST_H
#define REPLICATION_CONDITION_LIST_H

#include <stddef.h>
#include <stdint.h>

/* All zero is an empty list. It has no size limit, and one owner, who closes it. */
struct conditions {
    struct condition *list;
    size_t n, capacity;
};
void conditions_close(struct conditions *c); /* it is empty afterwards */

/* A bit for each enum condition_code. */
struct condition_set {
    uint64_t bits[4];
};

#endif
