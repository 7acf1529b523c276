#include "replication/core/clock_guard.h"

#include <stdlib.h>

enum {
    MINUTE_MS = 60 * 1000,
    DAY_MINUTES = 24 * 60,
    DAY_MS = DAY_MINUTES * MINUTE_MS,
    DOWNTIME_MAX_MS = DAY_MS,
    NOISE_MS = 5000,
    PLAUSIBLE_DAYS = 30,
};
enum { FLAG_KNOWN = 1, FLAG_RESUMED = 2 };

void clock_guard_set(struct clock_guard *g, int64_t time_ms, int64_t steady_ms)
{
    *g = (struct clock_guard){.known = true, .offset_ms = time_ms - steady_ms, .decayed_ms = steady_ms};
}

void clock_guard_resume(struct clock_guard *g, int64_t recorded_ms, int64_t steady_ms)
{
    clock_guard_set(g, recorded_ms, steady_ms);
    g->resumed = true;
}

/* Without it, the drift of a monotonic clock would add up to a jump. */
static void steps_decay(struct clock_guard *g, int64_t steady_ms, int64_t limit_ms)
{
    const int64_t minutes = (steady_ms - g->decayed_ms) / MINUTE_MS;
    const int64_t decay_ms = minutes * limit_ms / DAY_MINUTES;
    g->decayed_ms += minutes * MINUTE_MS;
    if (llabs(g->stepped_ms) <= decay_ms)
        g->stepped_ms = 0;
    else
        g->stepped_ms += g->stepped_ms > 0 ? -decay_ms : decay_ms;
}

/* Accounts for the step if it is within the limits. */
static bool step_accept(struct clock_guard *g, int64_t step_ms, int64_t limit_ms)
{
    if (g->resumed && step_ms >= 0 && step_ms <= DOWNTIME_MAX_MS) {
        g->downtime_ms = step_ms;
        return true;
    }
    const int64_t sum_ms = g->stepped_ms + step_ms;
    if (sum_ms > limit_ms || sum_ms < -limit_ms - g->downtime_ms)
        return false;
    g->stepped_ms = sum_ms;
    if (sum_ms < -limit_ms) { /* there was no such downtime: the machines had started with wrong clocks */
        g->stepped_ms += g->downtime_ms;
        g->stepped_ms = g->stepped_ms > 0 ? 0 : g->stepped_ms;
        g->downtime_ms = 0;
    }
    return true;
}

void clock_guard_observe(struct clock_guard *g, int64_t median_ms, int64_t steady_ms, int64_t limit_ms)
{
    if (!g->known || limit_ms == 0) {
        clock_guard_set(g, median_ms, steady_ms);
        return;
    }
    const int64_t step_ms = median_ms - steady_ms - g->offset_ms;
    steps_decay(g, steady_ms, limit_ms);
    g->jump_ms = 0;
    if (step_accept(g, step_ms, limit_ms)) {
        g->offset_ms += step_ms;
        g->resumed = false;
    } else if (llabs(step_ms) > NOISE_MS) {
        g->jump_ms = step_ms;
    }
}

/* Machines are switched off or suspended for days, and then the clocks are right. They rarely are after any other jump. */
int64_t clock_guard_date_offset(const struct clock_guard *g)
{
    const bool plausible = g->jump_ms > 0 && g->jump_ms <= (int64_t)PLAUSIBLE_DAYS * DAY_MS;
    return g->offset_ms + (plausible ? g->jump_ms : 0);
}

void clock_guard_write(const struct clock_guard *g, int64_t steady_ms, struct buf *out)
{
    buf_put_u8(out, (uint8_t)(g->known * FLAG_KNOWN | g->resumed * FLAG_RESUMED));
    buf_put_u64(out, (uint64_t)(g->offset_ms + steady_ms));
    buf_put_u64(out, (uint64_t)g->jump_ms);
    buf_put_u64(out, (uint64_t)g->stepped_ms);
    buf_put_u64(out, (uint64_t)g->downtime_ms);
}

/* Bounded, so that sums do not overflow. */
static int64_t ms_read(struct reader *in)
{
    const int64_t ms = (int64_t)read_u64(in);
    in->failed |= ms > INT64_MAX / 4 || ms < -INT64_MAX / 4;
    return in->failed ? 0 : ms;
}

struct clock_guard clock_guard_read(struct reader *in, int64_t steady_ms)
{
    struct clock_guard g = {0};
    const uint8_t flags = read_u8(in);
    clock_guard_set(&g, ms_read(in), steady_ms);
    g.resumed = flags & FLAG_RESUMED;
    g.jump_ms = ms_read(in);
    g.stepped_ms = ms_read(in);
    g.downtime_ms = ms_read(in);
    return (flags & FLAG_KNOWN) && !in->failed ? g : (struct clock_guard){0};
}
