#ifndef BASE_CLOCK_H
#define BASE_CLOCK_H

#include <stdint.h>

/* Milliseconds. Wall time since the Unix epoch, and a steady clock that only counts up. Node, replication and io
 * only: protocol and store are handed the time. */
int64_t clock_wall_ms(void);
int64_t clock_steady_ms(void);
int64_t clock_steady_us(void);
int64_t clock_thread_us(void); /* processor time that the calling thread has used */

/* When what is looked at every so often is looked at next: all threads of an idle node then wake together, which costs
 * much less than one by one. */
static inline int64_t clock_beat_ms(int64_t now_ms, int64_t every_ms)
{
    return (now_ms / every_ms + 1) * every_ms;
}

#endif
