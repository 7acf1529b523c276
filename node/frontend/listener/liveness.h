/* Tells a hung thread from a busy one, by samples of its progress and its CPU time. Pure. */
#ifndef NODE_LISTENER_LIVENESS_H
#define NODE_LISTENER_LIVENESS_H

#include <stdbool.h>
#include <stdint.h>

enum {
    LIVENESS_BLOCKED_MS = 5000,   /* without a step and without CPU time */
    LIVENESS_SPINNING_MS = 30000, /* without a step */
};

struct liveness_sample {
    int64_t ms; /* steady clock */
    int64_t cpu_ns;
    unsigned steps;
};

/* All zero at first. */
struct liveness {
    struct liveness_sample last;
    int64_t stalled_ms, blocked_ms;
};

/* Takes several samples a second. Returns whether the thread is hung. */
bool liveness_update(struct liveness *l, struct liveness_sample now);

#endif
