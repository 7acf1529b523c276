/* The verdict on a thread's liveness. Pure. */
#include "node/frontend/listener/liveness.h"

/* After a longer gap the observer was delayed too: the whole machine was paused or overloaded. */
enum { GAP_MAX_MS = 500 };

bool liveness_update(struct liveness *l, struct liveness_sample now)
{
    int64_t gap_ms = now.ms - l->last.ms < GAP_MAX_MS ? now.ms - l->last.ms : GAP_MAX_MS;
    bool stalled = now.steps == l->last.steps;
    l->stalled_ms = stalled ? l->stalled_ms + gap_ms : 0;
    l->blocked_ms = stalled && now.cpu_ns == l->last.cpu_ns ? l->blocked_ms + gap_ms : 0;
    l->last = now;
    return l->blocked_ms >= LIVENESS_BLOCKED_MS || l->stalled_ms >= LIVENESS_SPINNING_MS;
}
