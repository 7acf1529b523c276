/* Turns an endless loop into a crash, so that its request or message is recorded and blocked (base/crash.h). A guarded thread
 * aborts when one step has used SPIN_GUARD_TICKS ticks of its own CPU time on a client's request or on one message. Waiting costs
 * no CPU time. Administrative operations may take any time, except on a single message. */
#ifndef BASE_SPIN_GUARD_H
#define BASE_SPIN_GUARD_H

#include <stdbool.h>

enum { SPIN_GUARD_TICKS = 30 };

/* Before other threads start. Without this call, and under valgrind, no thread is guarded. Uses SIGVTALRM. */
void spin_guard_enable(unsigned tick_ms);
/* This thread begins a new step. The first call guards it until it exits. */
void spin_guard_step(void);
/* The rest of this step may take any time. */
void spin_guard_exempt(void);
/* Whether the guard is aborting this thread. Async-signal-safe. */
bool spin_guard_has_fired(void);

#endif
