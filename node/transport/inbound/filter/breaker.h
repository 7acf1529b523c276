/* A companion that fails FAILURES_MAX times in a row is silent: its owner asks it no more but whether it is there.
 *
 *                 FAILURES_MAX in a row             a ping is answered
 *   ASKED ─────────────────────────────► SILENT ──────────────────────► ON TRIAL: one message at a time, the others go without it
 *     ▲                                     ▲                              │ │
 *     │                                     └──── that one has no answer ──┘ │
 *     └──────────────────────────────────────────────────── it has one ──────┘
 *
 * So one that answers pings and chokes on all mail holds up one message now and then. The owner's thread; silent may be read on any. */
#ifndef NODE_INBOUND_FILTER_BREAKER_H
#define NODE_INBOUND_FILTER_BREAKER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { FAILURES_MAX = 5, PROBE_MS = 1000, PATTERN_MS = 300000 };

struct breaker {
    const char *address, *hint; /* for the log: hint is what it means that it does not answer */
    unsigned failures;
    bool on_trial, trying; /* trying: a message is with it, which will tell */
    _Atomic bool silent;
    _Atomic bool wants_probe;    /* any thread may set it; the owner clears it when it probes */
    _Atomic int64_t answered_ms; /* steady clock; any thread may read it */
    _Atomic bool gets_pattern;   /* any thread may set it: its probes have a test pattern, and come regularly */
    _Atomic bool misses_pattern; /* it let the last one pass; any thread may read it */
    int64_t pattern_due_ms;
};
/* May it be asked about a message now? Then breaker_note or breaker_drop follows. */
bool breaker_admits(struct breaker *b);
/* How a question ended that shows whether it works: 0, or that there was no answer. */
void breaker_note(struct breaker *b, int status);
void breaker_drop(struct breaker *b); /* it was not its fault, or merit */
/* It was only asked whether it is there. */
void breaker_pinged(struct breaker *b, int status);

/* Should its owner probe it now? */
bool breaker_wants_probe(const struct breaker *b);
/* A probe with the test pattern has ended. Without an answer, status is not 0. */
void breaker_pattern_note(struct breaker *b, int status, bool is_caught);

#endif
