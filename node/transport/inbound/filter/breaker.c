#include "node/transport/inbound/filter/breaker.h"

#include "base/clock.h"
#include "base/log.h"

bool breaker_admits(struct breaker *b)
{
    if (b->silent || (b->on_trial && b->trying))
        return false;
    b->trying = true;
    return true;
}

void breaker_drop(struct breaker *b)
{
    b->trying = false;
}

static void speaks(struct breaker *b)
{
    if (b->silent)
        log_event(LOG_INFO, "filter answers", LOG_S("address", b->address));
    b->silent = false;
    b->answered_ms = clock_steady_ms();
}

void breaker_note(struct breaker *b, int status)
{
    b->trying = false;
    if (status == 0) {
        speaks(b);
        b->on_trial = false;
        b->failures = 0;
        return;
    }
    if (++b->failures < FAILURES_MAX || b->silent)
        return;
    b->silent = true;
    log_event(LOG_ERROR, "filter does not answer", LOG_S("address", b->address), LOG_E("error", status),
              LOG_S("hint", b->hint));
}

void breaker_pinged(struct breaker *b, int status)
{
    if (status) {
        breaker_note(b, status);
        return;
    }
    b->on_trial = b->silent;
    b->failures = b->silent ? FAILURES_MAX - 1 : b->failures;
    speaks(b);
}

bool breaker_wants_probe(const struct breaker *b)
{
    return b->silent || b->wants_probe || (b->gets_pattern && clock_steady_ms() >= b->pattern_due_ms);
}

void breaker_pattern_note(struct breaker *b, int status, bool is_caught)
{
    b->pattern_due_ms = clock_steady_ms() + (status == 0 && is_caught ? PATTERN_MS : 10 * PROBE_MS);
    if (status == 0 && !is_caught && !b->misses_pattern)
        log_event(LOG_ERROR, "filter lets its test pattern pass", LOG_S("address", b->address));
    if (status == 0)
        b->misses_pattern = !is_caught;
}
