/* The circuit breaker of a bucket. Pure: the caller locks it and supplies a steady clock.
 *
 *   closed ──BUCKET_BREAKER_FAILURES failures in a row──► open ──a pause──► one probe ──any response──► closed
 *                                                          ▲───────failure──────┘
 *
 * A probe that hangs is replaced after BUCKET_BREAKER_PROBE_MS, so that recovery does not wait for its deadline. */
#ifndef NODE_OBJECTSTORE_BREAKER_H
#define NODE_OBJECTSTORE_BREAKER_H

#include <stdbool.h>
#include <stdint.h>

enum { BUCKET_BREAKER_FAILURES = 3, BUCKET_BREAKER_PAUSE_MS = 500, BUCKET_BREAKER_PROBE_MS = 5000 };

/* All zero is a closed one. */
struct bucket_breaker {
    unsigned failures;
    uint64_t probes;  /* the ticket of the latest probe */
    int64_t probe_ms; /* while open: when the next probe may start */
};

/* May a call start? *ticket_r is not 0 if it is a probe. */
static inline bool bucket_breaker_admit(struct bucket_breaker *b, int64_t now_ms, uint64_t *ticket_r)
{
    *ticket_r = 0;
    if (b->failures < BUCKET_BREAKER_FAILURES)
        return true;
    if (now_ms < b->probe_ms)
        return false;
    b->probe_ms = now_ms + BUCKET_BREAKER_PROBE_MS;
    *ticket_r = ++b->probes;
    return true;
}

/* The outcome of an admitted call. Late failures of older calls do not postpone the next probe. */
static inline void bucket_breaker_report(struct bucket_breaker *b, uint64_t ticket, bool failed, int64_t now_ms)
{
    if (!failed) {
        b->failures = 0;
    } else if (b->failures < BUCKET_BREAKER_FAILURES) {
        b->failures++;
        b->probe_ms = now_ms + BUCKET_BREAKER_PAUSE_MS;
    } else if (ticket && ticket == b->probes) {
        b->probe_ms = now_ms + BUCKET_BREAKER_PAUSE_MS;
    }
}

#endif
