/* For caches of results that depend on which messages are blocked (base/crash.h). Any thread. */
#ifndef BASE_CRASH_GENERATION_H
#define BASE_CRASH_GENERATION_H

#include <stdint.h>

/* node/core/crash increments it after a message is blocked or unblocked. Read it before the work, and put it into the cache key. */
extern _Atomic uint64_t crash_generation;

#endif
