#include "store/clock_gap.h"

#include "store/store.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define TIME_MAX (INT64_MAX / 4) /* so that sums do not overflow */

enum {
    PRECISION_MS = 2000, /* of a recorded jump */
    REFRESH_MS = 10 * 60 * 1000,
    RECORD_DELAY_MS = 10 * 60 * 1000, /* a jump may have begun this long before the leader could record it */
};

static bool number_read(struct slice *text, int64_t *ms_r)
{
    uint64_t n;
    if (slice_u64(slice_word(text), TIME_MAX, &n) != 0)
        return false;
    *ms_r = (int64_t)n;
    return true;
}

struct clock_gaps clock_gaps_parse(struct slice text)
{
    struct clock_gaps g = {0};
    struct clock_gap gap;
    while (g.n < CLOCK_GAPS_MAX && number_read(&text, &gap.from_ms) && number_read(&text, &gap.seen_ms) &&
           number_read(&text, &gap.end_ms) && number_read(&text, &gap.jump_ms))
        g.all[g.n++] = gap;
    return g;
}

struct clock_gaps clock_gaps_get(struct store_view *v)
{
    struct slice text;
    if (store_setting_get(v, SLICE_LITERAL(CLOCK_GAPS_SETTING), &text) != 0)
        return (struct clock_gaps){0};
    return clock_gaps_parse(text);
}

void clock_gaps_write(const struct clock_gaps *g, struct buf *out)
{
    for (const struct clock_gap *gap = g->all; gap < g->all + g->n; gap++)
        buf_printf(out, "%s%" PRId64 " %" PRId64 " %" PRId64 " %" PRId64, gap == g->all ? "" : " ", gap->from_ms,
                   gap->seen_ms, gap->end_ms, gap->jump_ms);
}

bool clock_gaps_update(struct clock_gaps *g, int64_t trusted_ms, int64_t jump_ms)
{
    struct clock_gap *newest = g->all;
    const bool is_open = g->n > 0 && newest->end_ms == 0;
    if (is_open && jump_ms == 0) {
        newest->end_ms = trusted_ms;
        return true;
    }
    if (jump_ms <= 0)
        return false;
    if (!is_open) {
        g->n += g->n < CLOCK_GAPS_MAX;
        memmove(g->all + 1, g->all, (g->n - 1) * sizeof *g->all);
        *newest = (struct clock_gap){.from_ms = trusted_ms};
    } else if (llabs(jump_ms - newest->jump_ms) <= PRECISION_MS && trusted_ms - newest->seen_ms < REFRESH_MS) {
        return false;
    }
    newest->seen_ms = trusted_ms;
    newest->jump_ms = jump_ms;
    return true;
}

/* Nodes measure a jump slightly differently from the leader that recorded it. */
bool clock_gaps_cover(const struct clock_gaps *g, int64_t jump_ms)
{
    return jump_ms <= 0 || (g->n > 0 && jump_ms <= g->all->jump_ms + INT64_C(2) * PRECISION_MS && g->all->end_ms == 0);
}

/* Nothing in a gap happened after its end. That also bounds the effect of clocks that were wrong by years. */
static int64_t lag_of(const struct clock_gap *gap, int64_t stamp_ms)
{
    const int64_t lag_ms = gap->jump_ms + PRECISION_MS;
    return gap->end_ms && gap->end_ms - stamp_ms < lag_ms ? gap->end_ms - stamp_ms : lag_ms;
}

/* The end of a gap is recorded a moment after the confirmation, so the time itself has to tell. */
static bool is_ignored_by(const struct clock_gap *gap, int64_t now_ms)
{
    return gap->end_ms == 0 && now_ms < gap->seen_ms + gap->jump_ms / 2;
}

int64_t clock_gaps_latest_ms(const struct clock_gaps *g, int64_t stamp_ms)
{
    int64_t lag_ms = 0;
    for (const struct clock_gap *gap = g->all; gap < g->all + g->n && stamp_ms < TIME_MAX; gap++)
        if (stamp_ms >= gap->from_ms - RECORD_DELAY_MS && lag_of(gap, stamp_ms) > lag_ms)
            lag_ms = lag_of(gap, stamp_ms);
    return stamp_ms + lag_ms;
}

int64_t clock_gaps_ignored_ms(const struct clock_gaps *g, int64_t stamp_ms, int64_t now_ms)
{
    return g->n > 0 && is_ignored_by(g->all, now_ms) && stamp_ms < g->all->from_ms ? g->all->jump_ms : 0;
}

int64_t clock_gaps_credit_ms(const struct clock_gaps *g, int64_t stamp_ms, int64_t trusted_ms)
{
    for (const struct clock_gap *gap = g->all; gap < g->all + g->n; gap++)
        if (stamp_ms >= gap->from_ms && !is_ignored_by(gap, trusted_ms) && lag_of(gap, stamp_ms) > 0)
            return lag_of(gap, stamp_ms);
    return 0;
}

int64_t store_latest_ms(struct store_view *v, int64_t stamp_ms)
{
    const struct clock_gaps g = clock_gaps_get(v);
    return clock_gaps_latest_ms(&g, stamp_ms);
}

int64_t store_latest_s(struct store_view *v, int64_t stamp_s)
{
    return stamp_s < TIME_MAX / 1000 ? store_latest_ms(v, stamp_s * 1000) / 1000 : stamp_s;
}
