/* Times one blocking operation after another, such as the writes to a disk. One thread begins and ends them; any thread may read.
 * All zero is a new timer. */
#ifndef BASE_IO_TIMER_H
#define BASE_IO_TIMER_H

#include "base/clock.h"

#include <stdatomic.h>

struct io_timer {
    _Atomic int64_t since_ms; /* steady clock; 0: no operation is in progress */
    _Atomic int64_t longest;  /* ms + 1, of those that ended since io_timer_take; 0: none did */
};

static inline void io_timer_begin(struct io_timer *t)
{
    atomic_store(&t->since_ms, clock_steady_ms());
}

/* How long the operation in progress has taken so far; 0 if there is none. */
static inline int64_t io_timer_pending_ms(const struct io_timer *t)
{
    int64_t since = atomic_load(&t->since_ms);
    return since ? clock_steady_ms() - since : 0;
}

static inline void io_timer_end(struct io_timer *t)
{
    int64_t took = io_timer_pending_ms(t) + 1;
    atomic_store(&t->since_ms, 0);
    if (took > atomic_load(&t->longest))
        atomic_store(&t->longest, took);
}

/* The longest operation since the last call, including the one in progress; -1 if there was none. One reader. */
static inline int64_t io_timer_take(struct io_timer *t)
{
    int64_t ended = atomic_exchange(&t->longest, 0) - 1;
    int64_t pending = atomic_load(&t->since_ms) ? io_timer_pending_ms(t) : -1;
    return ended > pending ? ended : pending;
}

#endif
