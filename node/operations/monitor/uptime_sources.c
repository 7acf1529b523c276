#include "node/operations/monitor/uptime_sources.h"

#include "base/format.h"
#include "base/hash.h"
#include "base/json.h"
#include "base/numbers.h"
#include "node/transfer/backup/records.h"
#include "replication/condition.h"

static_assert((int)PROBE_PROTOCOLS == UPTIME_PROTOCOLS, "another protocol needs a new version of the records");

constexpr size_t PROBLEMS_TEXT_MAX = 140; /* leaves space for the probe's reason */
constexpr int64_t DELIVERY_VALID_MS = INT64_C(5) * 60 * 1000;

/* ---- samples ---- */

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
    const enum condition_code code = condition_code_find(json_get_slice(problem, "code"));
    return code == CONDITION_UNREACHABLE || (json_get_bool(problem, "grave") && code != CONDITION_PROBE_FAILING);
}

static void cause_write(const struct probe_sample *s, const json_t *health, struct buf *out)
{
    const json_t *problems = json_object_get(health, "problems");
    enum probe_state worst = probe_sample_has(s, PROBE_DOWN) ? PROBE_DOWN : PROBE_NOT_MEASURED;
    if (s->cut_off)
        buf_append_str(out, "no quorum");
    JSON_EACH(problem, problems) {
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
    AUTO_BUF cause = {};
    uint32_t states = 0;
    for (unsigned p = 0; p < PROBE_PROTOCOLS; p++)
        states |= uptime_states_make(state_of(s, &s->results[p]), p);
    if (s->is_repeat)
        states = uptime_states_repeat(states);
    cause_write(s, health, &cause);
    uptime_series_add_run(series, s->time_ms / 1000, (s->time_ms + s->interval_ms) / 1000, states,
                          buf_terminate(&cause));
}

/* ---- outbound mail ---- */

static const struct outage {
    enum uptime_outbound state;
    enum condition_code code;
    const char *cause;
} outages[] = {
    {OUTBOUND_RESOLVER, CONDITION_RESOLVER_UNAVAILABLE, "no DNS resolver answers"},
    {OUTBOUND_SMARTHOST_LOGIN, CONDITION_SMARTHOST_LOGIN_REFUSED, "a smarthost refuses the login"},
    {OUTBOUND_SMARTHOST, CONDITION_SMARTHOST_UNAVAILABLE, "a smarthost is unavailable"},
    {OUTBOUND_BLOCKED, CONDITION_OUTBOUND_BLOCKED, "no remote mail server answers"},
    {OUTBOUND_REJECTED, CONDITION_OUTBOUND_REJECTED, "remote servers reject the mail"},
    {OUTBOUND_DEFERRED, CONDITION_OUTBOUND_DEFERRED, "remote servers defer all mail"},
};
constexpr size_t OUTAGE_N = sizeof outages / sizeof outages[0];

/* A delivery during an outage shows that it concerns only some routes. */
enum uptime_outbound uptime_outbound_judge(const struct uptime_sender *s, int64_t now_ms, int64_t *failing_ms)
{
    const struct outage *outage = nullptr;
    for (const struct outage *o = outages; !outage && o < outages + OUTAGE_N; o++)
        outage = condition_set_has(&s->has, o->code) ? o : nullptr;
    if (!outage || !*failing_ms)
        *failing_ms = outage ? now_ms : 0;
    if (!s->has_quorum)
        return s->is_read_only ? OUTBOUND_READ_ONLY : OUTBOUND_NO_QUORUM;
    if (!s->sends)
        return OUTBOUND_UNMEASURED;
    if (s->delivered_ms > *failing_ms && now_ms - s->delivered_ms < DELIVERY_VALID_MS)
        return OUTBOUND_DELIVERING;
    return outage ? outage->state : OUTBOUND_READY;
}

const char *uptime_outbound_cause(unsigned state)
{
    for (const struct outage *o = outages; o < outages + OUTAGE_N; o++)
        if (o->state == state)
            return o->cause;
    return state == OUTBOUND_NO_QUORUM || state == OUTBOUND_READ_ONLY ? "no quorum" : nullptr;
}

/* ---- requests ---- */

void uptime_requests_record(struct uptime_requests *r, int64_t now_s, struct buf *series)
{
    int64_t hour = series ? now_s / UPTIME_HOUR_S : 0;
    if (hour != r->hour) { /* with a new source, because an hour comes again if the clocks are set back */
        r->hour = hour;
        random_bytes(&r->source, sizeof r->source);
        memcpy(r->base, r->seen, sizeof r->base);
    }
    for (unsigned p = 0; p < REQUEST_PROTOCOLS; p++) {
        struct request_totals t = request_totals_get(p);
        const struct uptime_tally tally = {r->source, (uint8_t)p,
                                           (uint32_t)u64_min(t.served - r->base[p].served, UINT32_MAX),
                                           (uint32_t)u64_min(t.failed - r->base[p].failed, UINT32_MAX)};
        if (series && (t.served != r->seen[p].served || t.failed != r->seen[p].failed))
            uptime_series_add_tally(series, now_s, &tally);
        r->seen[p] = t;
    }
}

/* ---- events ---- */

__attribute__((format(printf, 4, 5))) static void event_add(struct buf *series, int64_t time_ms,
                                                            enum uptime_event_kind kind, const char *format, ...)
{
    char text[2 * UPTIME_TEXT_MAX];
    FORMAT_ARGUMENTS(text, format);
    uptime_series_add_event(series, time_ms / 1000, kind, text);
}

/* Only the leader records these, so that each is listed once. */
static void cluster_poll(struct uptime_events *seen, struct store_view *v, const struct replication_now *now,
                         int64_t now_ms, struct buf *series)
{
    struct store_member m;
    if (now->leader != seen->leader && store_member_get(v, now->leader, &m) == 0) {
        if (now->is_leader && seen->leader)
            event_add(series, now_ms, now->leads_by_transfer ? UPTIME_TRANSFER : UPTIME_FAILOVER,
                      "%.*s took over as leader from %s", (int)m.name.n, m.name.p, seen->leader_name);
        seen->leader = now->leader;
        (void)snprintf(seen->leader_name, sizeof seen->leader_name, "%.*s", (int)m.name.n, m.name.p);
    }
    if (now->is_leader && seen->format && seen->format != store_view_format(v))
        event_add(series, now_ms, UPTIME_UPGRADE, "the upgrade to data format %u was finalized", store_view_format(v));
    seen->format = store_view_format(v);
}

static void release_poll(struct uptime_events *seen, struct store_view *v, uint64_t self, int64_t now_ms,
                         struct buf *series)
{
    struct store_member m;
    if (strcmp(seen->release, MERLION_VERSION) == 0 || store_member_get(v, self, &m))
        return;
    if (seen->release[0])
        event_add(series, now_ms, UPTIME_UPGRADE, "%.*s changed from version %s to %s", (int)m.name.n, m.name.p,
                  seen->release, MERLION_VERSION);
    (void)snprintf(seen->release, sizeof seen->release, "%s", MERLION_VERSION);
}

/* All nodes record the same time and text, which merge into one event. */
static void drill_poll(struct uptime_events *seen, struct services *s, struct buf *series)
{
    json_auto_t *drill = backup_record_get(s, BACKUP_DRILL);
    int64_t time_ms = json_get_int(drill, "time_ms");
    const char *error = json_get_string(drill, "error");
    if (time_ms > 0 && time_ms != seen->drill_ms)
        event_add(series, time_ms, UPTIME_DRILL, "a restore drill %s%s", error ? "failed: " : "passed",
                  error ? error : "");
    seen->drill_ms = time_ms;
}

void uptime_events_poll(struct uptime_events *seen, struct services *s, const struct replication_now *now,
                        struct buf *series)
{
    struct store_view *v;
    int64_t now_ms = replication_trusted_ms(s->replication);
    if (!now->clock_known || !now->level || store_view_open(s->store, &v))
        return;
    cluster_poll(seen, v, now, now_ms, series);
    release_poll(seen, v, now->id, now_ms, series);
    store_view_close(&v);
    drill_poll(seen, s, series);
}
