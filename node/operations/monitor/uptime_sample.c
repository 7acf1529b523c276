#include "node/operations/monitor/uptime_sample.h"

#include "base/json.h"
#include "node/operations/monitor/uptime_record.h"

_Static_assert((int)PROBE_PROTOCOLS == UPTIME_PROTOCOLS, "another protocol needs a new version of the records");

enum { PROBLEMS_TEXT_MAX = 140 }; /* leaves space for the probe's reason */

bool uptime_sample_has(const struct probe_sample *s, enum probe_state state)
{
    for (unsigned p = 0; p < PROBE_PROTOCOLS; p++)
        if (s->results[p].state == state)
            return true;
    return false;
}

static enum uptime_state state_of(const struct probe_sample *s, const struct probe_result *r)
{
    if (r->state == PROBE_UP)
        return s->public_address ? UPTIME_UP : UPTIME_UP_INTERNAL;
    if (r->state == PROBE_DOWN)
        return s->cut_off ? UPTIME_DOWN_CUT_OFF : UPTIME_DOWN;
    return r->reason[0] ? UPTIME_UNMEASURED : UPTIME_NOT_PROBED;
}

/* A warning, such as of an old backup, explains no outage; and the probe's own problem only repeats its reason. */
static bool can_explain(const json_t *problem)
{
    struct slice code = json_get_slice(problem, "code");
    return slice_eq(code, SLICE_LITERAL("unreachable")) ||
           (json_get_bool(problem, "grave") && !slice_eq(code, SLICE_LITERAL("probe-failing")));
}

static void cause_write(const struct probe_sample *s, const json_t *health, struct buf *out)
{
    const json_t *problems = json_object_get(health, "problems");
    enum probe_state worst = uptime_sample_has(s, PROBE_DOWN) ? PROBE_DOWN : PROBE_NOT_MEASURED;
    if (s->cut_off)
        buf_append_str(out, "no quorum");
    for (size_t i = 0; i < json_array_size(problems); i++) {
        const json_t *problem = json_array_get(problems, i);
        const char *title = json_get_string(problem, "title");
        if (title && can_explain(problem) && buf_len(out) + strlen(title) < PROBLEMS_TEXT_MAX)
            buf_printf(out, "%s%s", buf_len(out) ? "; " : "", title);
    }
    for (unsigned p = 0; p < PROBE_PROTOCOLS; p++) {
        if (s->results[p].state == worst && s->results[p].reason[0]) {
            buf_printf(out, "%s%s: %s", buf_len(out) ? "; " : "", probe_protocol_name(p), s->results[p].reason);
            break;
        }
    }
}

void uptime_sample_add(const struct probe_sample *s, const json_t *health, struct buf *series)
{
    struct buf cause = {0};
    uint32_t states = 0;
    for (unsigned p = 0; p < PROBE_PROTOCOLS; p++)
        states |= uptime_states_make(state_of(s, &s->results[p]), p);
    if (s->is_repeat)
        states = uptime_states_repeat(states);
    cause_write(s, health, &cause);
    buf_append_byte(&cause, 0);
    uptime_series_add_run(series, s->time_ms / 1000, (s->time_ms + s->interval_ms) / 1000, states,
                          (const char *)buf_slice(&cause).p);
    buf_close(&cause);
}
