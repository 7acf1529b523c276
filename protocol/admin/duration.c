#include "protocol/admin/duration.h"

#include "base/err.h"
#include "protocol/admin/date.h"

int duration_parse(struct slice text, int64_t max_ms, int64_t *ms_r)
{
    static const struct {
        uint8_t letter;
        int64_t ms;
    } units[] = {{'s', 1000}, {'m', 60000}, {'h', 3600000}, {'d', DURATION_DAY_MS}};
    uint64_t n;
    if (slice_eq(text, SLICE_LITERAL("0"))) {
        *ms_r = 0;
        return 0;
    }
    for (size_t i = 0; text.n > 1 && i < sizeof units / sizeof units[0]; i++)
        if (text.p[text.n - 1] == units[i].letter &&
            slice_u64(slice_first(text, text.n - 1), (uint64_t)(max_ms / units[i].ms), &n) == 0) {
            *ms_r = (int64_t)n * units[i].ms;
            return 0;
        }
    return ERR_INVALID;
}

int duration_parse_units(struct slice text, unsigned unit_s, uint64_t max, uint64_t *n_r)
{
    const int64_t unit_ms = (int64_t)unit_s * 1000;
    int64_t ms;
    if (slice_u64(text, max, n_r) == 0)
        return 0;
    if (duration_parse(text, DURATION_MAX_MS, &ms) != 0 || ms % unit_ms != 0 || (uint64_t)(ms / unit_ms) > max)
        return ERR_INVALID;
    *n_r = (uint64_t)(ms / unit_ms);
    return 0;
}

static int time_parse(const char *text, int64_t now_ms, int direction, bool is_last_day, int64_t *ms_r)
{
    int64_t ms;
    struct date d;
    if (duration_parse(slice_str(text), DURATION_MAX_MS, &ms) == 0)
        *ms_r = now_ms + direction * ms;
    else if (date_read(text, &d) && d.has_offset)
        *ms_r = date_ms(&d, is_last_day);
    else
        return ERR_INVALID;
    return 0;
}

int past_time_parse(const char *text, int64_t now_ms, int64_t *ms_r)
{
    return time_parse(text, now_ms, -1, false, ms_r);
}

int future_time_parse(const char *text, int64_t now_ms, bool is_last_day, int64_t *ms_r)
{
    return time_parse(text, now_ms, 1, is_last_day, ms_r);
}
