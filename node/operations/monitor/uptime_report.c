#include "node/operations/monitor/uptime_report.h"

#include "base/numbers.h"
#include "base/utc.h"
#include "node/operations/monitor/uptime_sources.h"

#include <stdlib.h>

enum { DAY_S = 24 * 3600, LATER_PROTOCOLS = (1 << UPTIME_PROTOCOLS) - (1 << UPTIME_FIRST_PROTOCOLS) };

struct totals {
    int64_t up_s, down_s, unmeasured_s;
};

struct incident {
    int64_t start_s, end_s;
    bool is_outage, is_read_only;
    unsigned protocols;
    struct slice cause;
    int64_t cause_s; /* the length of the run that gave it */
};

struct report {
    const struct uptime_query *query;
    bool is_outbound;     /* it counts outbound mail, in the place of the first protocol */
    int64_t from_s, to_s; /* the part of the period that is counted */
    int64_t latest_s;     /* how far a report can reach */
    int64_t reached_s, day_start_s, day_end_s, internal_s;
    struct totals all, day, protocols[UPTIME_PROTOCOLS];
    unsigned left_out, measured; /* protocols, at any time in the period */
    unsigned probed_later;       /* of LATER_PROTOCOLS, at the last measurement: a gap counts for these */
    bool is_read_only;           /* the run that is being counted */
    int64_t read_only_s;
    int64_t unproven_s; /* while no check had ever passed */
    struct incident incidents[2 * UPTIME_LIST_MAX];
    size_t incident_n;
    json_int_t incident_count, event_count;
    json_t *days, *events;
    struct request_totals requests[1 + REQUEST_PROTOCOLS]; /* the first is their sum */
    struct uptime_record record;
};

/* ---- values ---- */

bool uptime_target_read(struct slice text, int64_t *target_r)
{
    size_t dot = slice_find(text, '.');
    struct slice decimals = dot < text.n ? slice_from(text, dot + 1) : SLICE_LITERAL("0");
    uint64_t whole;
    uint64_t fraction;
    if (slice_u64(slice_first(text, dot), 100, &whole) || decimals.n > 3 || slice_u64(decimals, 999, &fraction))
        return false;
    for (size_t i = decimals.n; i < 3; i++)
        fraction *= 10;
    *target_r = (int64_t)(1000 * whole + fraction);
    return *target_r > 0 && *target_r <= UPTIME_WHOLE;
}

/* A share of UPTIME_WHOLE as text, so that no client rounds it. */
static json_t *percent_json(int64_t share)
{
    return json_sprintf("%d.%03d", (int)(share / 1000), (int)(share % 1000));
}

void uptime_time_set(const struct uptime_query *q, json_t *object, const char *name, int64_t time_s)
{
    char text[UTC_TEXT_SIZE];
    char key[32];
    int64_t local_s = tzif_to_local(&q->zone, time_s);
    int minutes = (int)(llabs(local_s - time_s) / 60);
    json_object_set_new(object, name,
                        json_sprintf("%.19s%c%02d:%02d", utc_text(1000 * local_s, UTC_RFC3339, text),
                                     local_s < time_s ? '-' : '+', minutes / 60, minutes % 60));
    (void)snprintf(key, sizeof key, "%s_ms", name);
    json_object_set_new(object, key, json_integer(1000 * time_s));
}

static int64_t totals_sum(const struct totals *t)
{
    return t->up_s + t->down_s + t->unmeasured_s;
}

static void totals_set(const struct report *r, json_t *object, const struct totals *t)
{
    int64_t share = t->up_s * UPTIME_WHOLE / i64_max(totals_sum(t), 1); /* rounded down */
    json_object_update_new(object, json_pack("{s:o, s:b, s:I, s:I, s:I}", "availability", percent_json(share), "met",
                                             share >= r->query->target, "up_ms", (json_int_t)t->up_s * 1000, "down_ms",
                                             (json_int_t)t->down_s * 1000, "unmeasured_ms",
                                             (json_int_t)t->unmeasured_s * 1000));
}

/* ---- incidents ---- */

static int by_start(const void *a, const void *b)
{
    const struct incident *x = a, *y = b;
    return (x->start_s > y->start_s) - (x->start_s < y->start_s);
}

static int by_length(const void *a, const void *b)
{
    const struct incident *x = a, *y = b;
    int64_t longer_s = (y->end_s - y->start_s) - (x->end_s - x->start_s);
    return longer_s ? (int)longer_s : by_start(b, a);
}

static void incidents_trim(struct report *r)
{
    qsort(r->incidents, r->incident_n, sizeof r->incidents[0], by_length);
    if (r->incident_n > UPTIME_LIST_MAX)
        r->incident_n = UPTIME_LIST_MAX;
}

/* An outage has the cause that lasted longest, and a gap the first one. */
static void incident_extend(struct report *r, int64_t end_s, bool is_outage, unsigned protocols, struct slice cause)
{
    struct incident *i = r->incident_n ? &r->incidents[r->incident_n - 1] : NULL;
    const bool is_read_only = is_outage && r->is_read_only;
    r->read_only_s += is_read_only ? end_s - r->reached_s : 0;
    if (!i || i->end_s != r->reached_s || i->is_outage != is_outage || i->is_read_only != is_read_only) {
        if (r->incident_n == sizeof r->incidents / sizeof r->incidents[0])
            incidents_trim(r);
        i = &r->incidents[r->incident_n++];
        *i = (struct incident){.start_s = r->reached_s, .is_outage = is_outage, .is_read_only = is_read_only};
        r->incident_count++;
    }
    i->end_s = end_s;
    i->protocols |= protocols;
    if (cause.n && (is_outage ? end_s - r->reached_s > i->cause_s : i->cause.n == 0)) {
        i->cause = cause;
        i->cause_s = end_s - r->reached_s;
    }
}

static bool is_reported(const struct report *r, unsigned protocol)
{
    return (r->measured | ~(r->left_out | LATER_PROTOCOLS)) & (1U << protocol);
}

static json_t *incident_json(const struct report *r, const struct incident *i)
{
    struct slice cause =
        i->cause.n ? i->cause : slice_str(i->is_outage ? "the probe failed" : "no node took a measurement");
    json_t *protocols = json_array();
    if (r->is_outbound)
        json_array_append_new(protocols, json_string("outbound"));
    for (unsigned p = 0; p < UPTIME_PROTOCOLS && !r->is_outbound; p++)
        if ((i->protocols & (1U << p)) && is_reported(r, p))
            json_array_append_new(protocols, json_string(probe_protocol_name(p)));
    json_t *row = json_pack("{s:s, s:I, s:b, s:o, s:s%}", "kind",
                            i->is_read_only ? "read-only"
                            : i->is_outage  ? "outage"
                                            : "unmeasured",
                            "duration_ms", (json_int_t)(i->end_s - i->start_s) * 1000, "ongoing",
                            i->end_s == r->latest_s, "protocols", protocols, "cause", cause.p, cause.n);
    uptime_time_set(r->query, row, "start", i->start_s);
    return row;
}

static json_t *incidents_json(struct report *r)
{
    json_t *rows = json_array();
    incidents_trim(r);
    qsort(r->incidents, r->incident_n, sizeof r->incidents[0], by_start);
    for (size_t i = 0; i < r->incident_n; i++)
        json_array_append_new(rows, incident_json(r, &r->incidents[i]));
    return rows;
}

/* ---- counting ---- */

static void day_begin(struct report *r)
{
    const struct tzif *zone = &r->query->zone;
    int64_t midnight_s = tzif_to_local(zone, r->reached_s) / DAY_S * DAY_S;
    r->day = (struct totals){0};
    r->day_start_s = r->reached_s;
    for (r->day_end_s = r->reached_s; r->day_end_s <= r->reached_s; midnight_s += DAY_S)
        r->day_end_s = tzif_to_utc(zone, midnight_s + DAY_S);
    r->day_end_s = i64_min(r->day_end_s, r->to_s);
}

static void day_finish(struct report *r)
{
    if (totals_sum(&r->day) > 0) {
        json_t *row = json_object();
        uptime_time_set(r->query, row, "start", r->day_start_s);
        totals_set(r, row, &r->day);
        json_array_append_new(r->days, row);
    }
    day_begin(r);
}

static void totals_add(struct totals *t, bool is_down, bool is_unmeasured, int64_t seconds)
{
    *(is_down ? &t->down_s : is_unmeasured ? &t->unmeasured_s : &t->up_s) += seconds;
}

static void span_count(struct report *r, int64_t end_s, uint32_t states, struct slice cause)
{
    int64_t seconds = end_s - r->reached_s;
    unsigned down = uptime_protocols_in(states, UPTIME_DOWN_CUT_OFF, UPTIME_DOWN);
    unsigned unmeasured = uptime_protocols_in(states, UPTIME_UNMEASURED, UPTIME_UNMEASURED);
    unsigned left_out = uptime_protocols_in(states, UPTIME_NOT_PROBED, UPTIME_NOT_PROBED);
    if (states == 0) {
        unmeasured |= r->probed_later;
        left_out &= ~r->probed_later;
    }
    for (unsigned p = 0; p < UPTIME_PROTOCOLS; p++)
        if (!(left_out & (1U << p)))
            totals_add(&r->protocols[p], down & (1U << p), unmeasured & (1U << p), seconds);
    totals_add(&r->all, down, unmeasured, seconds);
    totals_add(&r->day, down, unmeasured, seconds);
    r->left_out |= left_out;
    r->measured |= ~(left_out | unmeasured);
    if (uptime_protocols_in(states, UPTIME_UP_INTERNAL, UPTIME_UP_INTERNAL))
        r->internal_s += seconds;
    if (down || (unmeasured && !r->is_outbound))
        incident_extend(r, end_s, down, down ? down : unmeasured, cause);
}

/* Counts the time from reached_s on, so that every second is counted exactly once. */
static void advance(struct report *r, int64_t end_s, uint32_t states, struct slice cause)
{
    if ((states & UPTIME_REPEATED) && !uptime_protocols_in(states, UPTIME_DOWN_CUT_OFF, UPTIME_DOWN))
        cause = SLICE_LITERAL("the clocks were set back");
    if (uptime_protocols_in(states, UPTIME_DOWN_CUT_OFF, UPTIME_UP) || states == UPTIME_NOTHING_PASSED)
        r->probed_later = uptime_protocols_in(states, UPTIME_DOWN_CUT_OFF, UPTIME_UP) & LATER_PROTOCOLS;
    else
        states = 0;
    while (r->reached_s < i64_min(end_s, r->to_s)) {
        int64_t until_s = i64_min(end_s, r->day_end_s);
        if (states == UPTIME_NOTHING_PASSED)
            r->unproven_s += until_s - r->reached_s;
        else
            span_count(r, until_s, states, cause);
        r->reached_s = until_s;
        if (r->reached_s == r->day_end_s)
            day_finish(r);
    }
}

static void event_add(struct report *r, int64_t time_s, const struct uptime_event *e)
{
    static const char *const kinds[UPTIME_EVENT_KINDS] = {"failover", "upgrade", "drill", "transfer"};
    if (time_s < r->from_s || time_s >= r->query->until_s || time_s > r->query->now_s ||
        ++r->event_count > UPTIME_LIST_MAX)
        return;
    json_t *row = json_pack("{s:s, s:s%}", "kind", kinds[e->kind], "text", e->text.p, e->text.n);
    uptime_time_set(r->query, row, "time", time_s);
    json_array_append_new(r->events, row);
}

static void outbound_select(struct uptime_run *run)
{
    const char *cause = uptime_outbound_cause(run->outbound);
    const enum uptime_state state = cause ? UPTIME_DOWN : UPTIME_UP;
    const uint32_t states = (UPTIME_NOTHING_PASSED & ~0xfU) | uptime_states_make(state, 0);
    run->states = run->outbound ? states | (run->states & UPTIME_REPEATED) : 0;
    run->cause = slice_str(cause ? cause : "");
}

static bool record_next(struct report *r, struct slice *series, int64_t *hour_s_r)
{
    uint32_t hour;
    struct slice bytes;
    if (!uptime_series_next(series, &hour, &bytes))
        return false;
    uptime_record_read(bytes, &r->record);
    for (unsigned i = 0; r->is_outbound && i < r->record.run_n; i++)
        outbound_select(&r->record.runs[i]);
    *hour_s_r = (int64_t)hour * UPTIME_HOUR_S;
    return true;
}

static void series_count(struct report *r, struct slice series)
{
    r->reached_s = r->from_s;
    day_begin(r);
    for (int64_t hour_s; record_next(r, &series, &hour_s);) {
        advance(r, hour_s, 0, (struct slice){0});
        for (const struct uptime_run *run = r->record.runs; run < r->record.runs + r->record.run_n; run++) {
            r->is_read_only = !r->is_outbound && run->outbound == OUTBOUND_READ_ONLY;
            advance(r, hour_s + run->end, run->states, run->cause);
        }
        for (const struct uptime_event *e = r->record.events; e < r->record.events + r->record.event_n; e++)
            event_add(r, hour_s + e->second, e);
    }
    advance(r, r->to_s, 0, (struct slice){0});
}

/* Every hour that the period touches counts as a whole. */
static void requests_count(struct report *r, int64_t hour_s)
{
    if (hour_s + UPTIME_HOUR_S <= r->query->since_s || hour_s >= r->query->until_s)
        return;
    for (const struct uptime_tally *t = r->record.tallies; t < r->record.tallies + r->record.tally_n; t++) {
        if (t->protocol >= REQUEST_PROTOCOLS)
            continue;
        r->requests[0].served += t->served;
        r->requests[0].failed += t->failed;
        r->requests[1 + t->protocol].served += t->served;
        r->requests[1 + t->protocol].failed += t->failed;
    }
}

/* The first pass, which also counts the requests. */
static void bounds_find(struct report *r, struct slice series)
{
    const struct uptime_query *q = r->query;
    int64_t first_s = q->now_s;
    int64_t last_s = 0;
    for (int64_t hour_s; record_next(r, &series, &hour_s);) {
        int64_t start_s = hour_s;
        requests_count(r, hour_s);
        for (unsigned i = 0; i < r->record.run_n && start_s < q->now_s; i++) {
            if (r->record.runs[i].states && r->record.runs[i].states != UPTIME_NOTHING_PASSED)
                first_s = i64_min(first_s, start_s);
            if (r->record.runs[i].states)
                last_s = hour_s + r->record.runs[i].end;
            start_s = hour_s + r->record.runs[i].end;
        }
    }
    r->latest_s = q->now_s - last_s <= q->delay_s ? i64_min(last_s, q->now_s) : q->now_s;
    r->from_s = i64_max(i64_max(q->since_s, first_s), q->now_s - (int64_t)UPTIME_KEEP_DAYS * DAY_S);
    r->to_s = i64_min(q->until_s, r->latest_s);
}

/* ---- the result ---- */

/* The error budget includes that of the rest of the period. */
static json_t *protocol_json(const struct report *r, const char *name, const struct totals *t)
{
    json_int_t budget_ms =
        (totals_sum(t) + r->query->until_s - r->to_s) * (UPTIME_WHOLE - r->query->target) / (UPTIME_WHOLE / 1000);
    json_t *row = json_pack("{s:s}", "protocol", name);
    totals_set(r, row, t);
    json_object_set_new(row, "not_probed_ms", json_integer(1000 * (r->to_s - r->from_s - totals_sum(t))));
    json_object_set_new(row, "budget_ms", json_integer(budget_ms));
    json_object_set_new(row, "budget_left_ms", json_integer(budget_ms - 1000 * (t->down_s + t->unmeasured_s)));
    return row;
}

static json_t *protocols_json(const struct report *r)
{
    if (totals_sum(&r->all) == 0)
        return json_array();
    json_t *rows = json_pack("[o]", protocol_json(r, "all", &r->all));
    for (unsigned p = 0; p < UPTIME_PROTOCOLS; p++)
        if (is_reported(r, p))
            json_array_append_new(rows, protocol_json(r, probe_protocol_name(p), &r->protocols[p]));
    return rows;
}

static json_t *requests_json(const struct report *r)
{
    json_t *rows = json_array();
    for (unsigned i = 0; i <= REQUEST_PROTOCOLS; i++) {
        const json_int_t served = (json_int_t)r->requests[i].served, failed = (json_int_t)r->requests[i].failed;
        const int64_t share = served * UPTIME_WHOLE / i64_max(served + failed, 1); /* rounded down */
        if (served + failed > 0)
            json_array_append_new(rows, json_pack("{s:s, s:I, s:I, s:I, s:o, s:b}", "protocol",
                                                  i ? request_protocol_name(i - 1) : "all", "attempted",
                                                  served + failed, "served", served, "failed", failed, "availability",
                                                  percent_json(share), "met", share >= r->query->target));
    }
    return rows;
}

static void minutes_note(json_t *notes, int64_t seconds, const char *text)
{
    if (seconds)
        json_array_append_new(notes, json_sprintf("For %lld min, %s", (long long)(seconds + 59) / 60, text));
}

static json_t *notes_json(const struct report *r)
{
    if (r->from_s >= r->to_s)
        return json_pack("[s]", "There are no records for this period.");
    json_t *notes = json_array();
    if (r->from_s > r->query->since_s)
        json_array_append_new(
            notes,
            json_string("The records begin after the start of the period. The time before them is not covered."));
    minutes_note(notes, r->unproven_s, "the probe had never passed at the address in use. That time is not covered.");
    minutes_note(notes, r->read_only_s, "there was no quorum, and users could only read. That time counts as down.");
    minutes_note(
        notes, r->internal_s,
        "the service was not measured through its public address. A failure of that address would have been missed.");
    for (unsigned p = 0; p < UPTIME_PROTOCOLS; p++)
        if (r->measured & r->left_out & (1U << p))
            json_array_append_new(
                notes, json_sprintf("The probe left out %s for part of the period. Its figures cover the rest.",
                                    probe_protocol_name(p)));
    if (r->incident_count > UPTIME_LIST_MAX)
        json_array_append_new(notes,
                              json_sprintf("The %d longest of %lld incidents are listed. The figures include all.",
                                           UPTIME_LIST_MAX, r->incident_count));
    if (r->event_count > UPTIME_LIST_MAX)
        json_array_append_new(notes,
                              json_sprintf("The first %d of %lld events are listed.", UPTIME_LIST_MAX, r->event_count));
    return notes;
}

static struct report *report_make(struct slice series, const struct uptime_query *q, bool is_outbound)
{
    struct report *r = mem_zalloc(sizeof *r);
    r->query = q;
    r->is_outbound = is_outbound;
    r->days = json_array();
    r->events = json_array();
    bounds_find(r, series);
    if (r->from_s < r->to_s)
        series_count(r, series);
    return r;
}

/* It is kept apart from the protocols, because it is no part of "all" and of the error budget that pages. */
static void outbound_add(json_t *data, struct slice series, const struct uptime_query *q)
{
    struct report *r = report_make(series, q, true);
    if (totals_sum(&r->all) > 0) {
        json_t *row = protocol_json(r, "outbound", &r->all);
        json_object_set_new(row, "incidents", incidents_json(r));
        json_object_set_new(data, "outbound", row);
    }
    json_decref(r->days);
    json_decref(r->events);
    mem_free(r);
}

json_t *uptime_report(struct slice series, const struct uptime_query *q)
{
    struct report *r = report_make(series, q, false);
    json_t *data = json_pack("{s:o}", "target", percent_json(q->target));
    uptime_time_set(r->query, data, "since", q->since_s);
    uptime_time_set(r->query, data, "until", q->until_s);
    if (r->from_s < r->to_s) {
        uptime_time_set(r->query, data, "from", r->from_s);
        uptime_time_set(r->query, data, "to", r->to_s);
    }
    json_object_update_new(data, json_pack("{s:I, s:o, s:o, s:I, s:o, s:I, s:o, s:o}", "internal_ms",
                                           (json_int_t)r->internal_s * 1000, "protocols", protocols_json(r), "days",
                                           r->days, "incident_count", r->incident_count, "incidents", incidents_json(r),
                                           "event_count", r->event_count, "events", r->events, "notes", notes_json(r)));
    json_object_set_new(data, "read_only_ms", json_integer(r->read_only_s * 1000));
    json_t *requests = requests_json(r);
    struct uptime_query covered = *q;
    covered.since_s = r->from_s < r->to_s ? r->from_s : q->since_s;
    mem_free(r);
    outbound_add(data, series, &covered);
    json_object_set_new(data, "requests", requests);
    return data;
}
