#include "node/operations/monitor/uptime_record.h"

#include "base/auto.h"
#include "base/escape.h"
#include "base/mem.h"
#include "base/utf8.h"

enum { VERSION_FIRST = 1, VERSION_WIDE = 2, RECORD_MAX = 64 * 1024 };

/* ---- states ---- */

enum { CODE_DOWN_IN_REPEAT = 6 };

static unsigned code_of(uint32_t states, unsigned protocol)
{
    return (states >> (4 * protocol)) & 7;
}

static unsigned state_of(uint32_t states, unsigned protocol)
{
    unsigned code = code_of(states, protocol);
    if ((states & UPTIME_REPEATED) && (code == UPTIME_UP_INTERNAL || code == UPTIME_UP))
        code = UPTIME_UNMEASURED;
    if ((states & UPTIME_REPEATED) && code == CODE_DOWN_IN_REPEAT)
        code = UPTIME_DOWN;
    return code == UPTIME_UNMEASURED && protocol >= UPTIME_FIRST_PROTOCOLS ? UPTIME_NOT_PROBED : code;
}

uint32_t uptime_states_repeat(uint32_t states)
{
    unsigned repeated = UPTIME_REPEATED;
    for (unsigned p = 0; p < UPTIME_PROTOCOLS; p++) {
        unsigned code = code_of(states, p);
        if (code <= UPTIME_DOWN)
            repeated |= (code >= UPTIME_DOWN_CUT_OFF ? CODE_DOWN_IN_REPEAT : code) << (4 * p);
    }
    return repeated;
}

unsigned uptime_protocols_in(uint32_t states, enum uptime_state low, enum uptime_state high)
{
    unsigned protocols = 0;
    for (unsigned p = 0; p < UPTIME_PROTOCOLS; p++)
        if (state_of(states, p) >= low && state_of(states, p) <= high)
            protocols |= 1U << p;
    return protocols;
}

static struct uptime_run run_make(uint16_t end, uint32_t stored, struct slice cause)
{
    return (struct uptime_run){end, stored & ((1U << UPTIME_OUTBOUND_SHIFT) - 1), cause,
                               (uint8_t)(stored >> UPTIME_OUTBOUND_SHIFT)};
}

/* ---- reading ---- */

static struct slice text_read(struct reader *in)
{
    struct slice text = read_exact(in, read_u8(in));
    in->failed = in->failed || escape_needed(text);
    return text;
}

static bool runs_read(struct reader *in, bool is_wide, struct uptime_record *r)
{
    struct slice causes[UPTIME_CAUSES_MAX + 1] = {{0}};
    unsigned cause_n = read_u8(in);
    uint16_t reached = 0;
    if (cause_n > UPTIME_CAUSES_MAX)
        return false;
    for (unsigned i = 1; i <= cause_n; i++)
        causes[i] = text_read(in);
    r->run_n = read_u16(in);
    for (unsigned i = 0; i < r->run_n; i++) {
        uint16_t end = read_u16(in);
        uint32_t states = is_wide ? read_u32(in) : read_u16(in);
        uint8_t cause = read_u8(in);
        if (end <= reached || end > UPTIME_HOUR_S || cause > cause_n ||
            uptime_protocols_in(states, UPTIME_UNMEASURED, UPTIME_UP) != (1U << UPTIME_PROTOCOLS) - 1)
            return false;
        r->runs[i] = run_make(end, states, causes[cause]);
        reached = end;
    }
    return reached == UPTIME_HOUR_S;
}

static bool events_read(struct reader *in, struct uptime_record *r)
{
    r->event_n = read_u8(in);
    if (r->event_n > sizeof r->events / sizeof r->events[0])
        return false;
    for (struct uptime_event *e = r->events; e < r->events + r->event_n; e++) {
        e->second = read_u16(in);
        e->kind = read_u8(in);
        e->text = text_read(in);
        if (e->second >= UPTIME_HOUR_S || e->kind >= UPTIME_EVENT_KINDS)
            return false;
    }
    return true;
}

static int tally_compare(const struct uptime_tally *a, const struct uptime_tally *b)
{
    return a->source != b->source ? (a->source > b->source) - (a->source < b->source) : a->protocol - b->protocol;
}

static bool tallies_read(struct reader *in, struct uptime_record *r)
{
    r->tally_n = read_u8(in);
    for (struct uptime_tally *t = r->tallies; t < r->tallies + r->tally_n; t++) {
        t->source = read_u32(in);
        t->protocol = read_u8(in);
        t->served = read_u32(in);
        t->failed = read_u32(in);
        if (t > r->tallies && tally_compare(t - 1, t) >= 0)
            return false;
    }
    return true;
}

void uptime_record_read(struct slice bytes, struct uptime_record *record_r)
{
    struct reader in = {.in = bytes};
    unsigned version = bytes.p ? read_u8(&in) : 0;
    bool is_wide = version == VERSION_WIDE;
    record_r->tally_n = 0;
    if ((version == VERSION_FIRST || is_wide) && runs_read(&in, is_wide, record_r) && events_read(&in, record_r) &&
        (!is_wide || tallies_read(&in, record_r)) && !in.failed)
        return;
    record_r->runs[0] = (struct uptime_run){.end = UPTIME_HOUR_S};
    record_r->run_n = 1;
    record_r->event_n = record_r->tally_n = 0;
}

bool uptime_record_has_measurement(struct slice bytes)
{
    AUTO_FREE struct uptime_record *r = mem_alloc(sizeof *r);
    bool found = false;
    uptime_record_read(bytes, r);
    for (unsigned i = 0; i < r->run_n; i++)
        found = found || (r->runs[i].states && r->runs[i].states != UPTIME_NOTHING_PASSED);
    return found;
}

/* ---- writing ---- */

enum { RUN_SIZE = 7 };

/* All zero: an empty one. */
struct writer {
    struct slice causes[UPTIME_CAUSES_MAX];
    struct buf runs, events, tallies;
    uint32_t states; /* of the last run, as are `end` and `cause` */
    uint16_t run_n, end;
    uint8_t cause, cause_n, event_n, tally_n, kind_n[UPTIME_EVENT_KINDS];
};

static void text_write(struct slice text, struct buf *out)
{
    buf_put_u8(out, (uint8_t)text.n);
    buf_append_slice(out, text);
}

static uint8_t cause_number(struct writer *w, const struct uptime_run *run)
{
    bool has_trouble = uptime_protocols_in(run->states, UPTIME_UNMEASURED, UPTIME_UNMEASURED) ||
                       uptime_protocols_in(run->states, UPTIME_DOWN_CUT_OFF, UPTIME_DOWN);
    if (!has_trouble || run->cause.n == 0)
        return 0;
    for (unsigned i = 0; i < w->cause_n; i++)
        if (slice_eq(w->causes[i], run->cause))
            return (uint8_t)(i + 1);
    if (w->cause_n == UPTIME_CAUSES_MAX)
        return 0;
    w->causes[w->cause_n] = run->cause;
    return ++w->cause_n;
}

static void run_write(struct writer *w, struct uptime_run run)
{
    if (run.end == w->end)
        return;
    uint8_t cause = cause_number(w, &run);
    run.states |= (uint32_t)run.outbound << UPTIME_OUTBOUND_SHIFT;
    if (w->run_n && run.states == w->states && cause == w->cause)
        buf_truncate(&w->runs, buf_len(&w->runs) - RUN_SIZE);
    else
        w->run_n++;
    w->end = run.end;
    w->states = run.states;
    w->cause = cause;
    buf_put_u16(&w->runs, run.end);
    buf_put_u32(&w->runs, run.states);
    buf_put_u8(&w->runs, cause);
}

static void event_write(struct writer *w, const struct uptime_event *e)
{
    if (w->kind_n[e->kind] == UPTIME_EVENTS_MAX)
        return;
    w->kind_n[e->kind]++;
    w->event_n++;
    buf_put_u16(&w->events, e->second);
    buf_put_u8(&w->events, e->kind);
    text_write(e->text, &w->events);
}

static void tally_write(struct writer *w, const struct uptime_tally *t)
{
    if (w->tally_n == UPTIME_TALLIES_MAX)
        return;
    w->tally_n++;
    buf_put_u32(&w->tallies, t->source);
    buf_put_u8(&w->tallies, t->protocol);
    buf_put_u32(&w->tallies, t->served);
    buf_put_u32(&w->tallies, t->failed);
}

static void writer_finish(struct writer *w, struct buf *out)
{
    run_write(w, (struct uptime_run){.end = UPTIME_HOUR_S});
    buf_put_u8(out, VERSION_WIDE);
    buf_put_u8(out, w->cause_n);
    for (unsigned i = 0; i < w->cause_n; i++)
        text_write(w->causes[i], out);
    buf_put_u16(out, w->run_n);
    buf_append_slice(out, buf_slice(&w->runs));
    buf_put_u8(out, w->event_n);
    buf_append_slice(out, buf_slice(&w->events));
    buf_put_u8(out, w->tally_n);
    buf_append_slice(out, buf_slice(&w->tallies));
    buf_close(&w->tallies);
    buf_close(&w->runs);
    buf_close(&w->events);
}

/* ---- merging ---- */

/* The cause is that of the node that saw more of the service working, or else the more detailed one. */
static struct uptime_run run_merge(const struct uptime_run *a, const struct uptime_run *b)
{
    struct uptime_run run = {.end = a->end < b->end ? a->end : b->end,
                             .states = (a->states | b->states) & UPTIME_REPEATED,
                             .outbound = a->outbound > b->outbound ? a->outbound : b->outbound};
    int order = 0;
    for (unsigned p = 0; p < UPTIME_PROTOCOLS; p++) {
        unsigned x = code_of(a->states, p);
        unsigned y = code_of(b->states, p);
        run.states |= (x > y ? x : y) << (4 * p);
        order += (int)x - (int)y;
    }
    if (order == 0 || (run.states & UPTIME_REPEATED))
        order = a->cause.n == b->cause.n ? slice_cmp(a->cause, b->cause) : (int)a->cause.n - (int)b->cause.n;
    run.cause = order > 0 ? a->cause : b->cause;
    return run;
}

static int event_compare(const struct uptime_event *a, const struct uptime_event *b)
{
    if (a->second != b->second)
        return a->second - b->second;
    return a->kind != b->kind ? a->kind - b->kind : slice_cmp(a->text, b->text);
}

static void tallies_merge(const struct uptime_record *a, const struct uptime_record *b, struct writer *w)
{
    for (unsigned i = 0, k = 0; i < a->tally_n || k < b->tally_n;) {
        int order = i == a->tally_n ? 1 : k == b->tally_n ? -1 : tally_compare(&a->tallies[i], &b->tallies[k]);
        struct uptime_tally t = order <= 0 ? a->tallies[i] : b->tallies[k];
        if (order == 0 && b->tallies[k].served > t.served)
            t.served = b->tallies[k].served;
        if (order == 0 && b->tallies[k].failed > t.failed)
            t.failed = b->tallies[k].failed;
        tally_write(w, &t);
        i += order <= 0;
        k += order >= 0;
    }
}

static void records_merge(const struct uptime_record *a, const struct uptime_record *b, struct writer *w)
{
    for (unsigned i = 0, k = 0; w->end < UPTIME_HOUR_S;) {
        run_write(w, run_merge(&a->runs[i], &b->runs[k]));
        i += a->runs[i].end == w->end;
        k += b->runs[k].end == w->end;
    }
    for (unsigned i = 0, k = 0; i < a->event_n || k < b->event_n;) {
        int order = i == a->event_n ? 1 : k == b->event_n ? -1 : event_compare(&a->events[i], &b->events[k]);
        event_write(w, order <= 0 ? &a->events[i] : &b->events[k]);
        i += order <= 0;
        k += order >= 0;
    }
}

void uptime_record_merge(struct slice a, struct slice b, struct buf *out)
{
    AUTO_FREE struct uptime_record *pair = mem_alloc(2 * sizeof *pair);
    struct writer w = {0};
    uptime_record_read(a, &pair[0]);
    uptime_record_read(b, &pair[1]);
    records_merge(&pair[0], &pair[1], &w);
    tallies_merge(&pair[0], &pair[1], &w);
    writer_finish(&w, out);
}

/* ---- series ---- */

bool uptime_series_next(struct slice *series, uint32_t *hour_r, struct slice *record_r)
{
    struct reader in = {.in = *series};
    *hour_r = read_u32(&in);
    *record_r = read_bytes(&in, RECORD_MAX);
    if (!in.failed)
        *series = in.in;
    return !in.failed;
}

void uptime_series_append(struct buf *series, uint32_t hour, struct slice record)
{
    buf_put_u32(series, hour);
    buf_put_bytes(series, record);
}

/* Takes the records before `hour` off the series and appends them. Takes and returns that of the hour, if there is one. */
static struct slice series_advance(struct slice *series, uint32_t hour, struct buf *out)
{
    struct slice record;
    uint32_t found;
    for (struct slice rest = *series; uptime_series_next(&rest, &found, &record) && found <= hour;) {
        *series = rest;
        if (found == hour)
            return record;
        uptime_series_append(out, found, record);
    }
    return (struct slice){0};
}

void uptime_series_merge(struct buf *series, struct slice other)
{
    struct buf out = {0};
    AUTO_BUF merged = {};
    struct slice own = buf_slice(series);
    struct slice record;
    uint32_t hour;
    for (int64_t last = -1; uptime_series_next(&other, &hour, &record) && hour > last; last = hour) {
        buf_clear(&merged);
        uptime_record_merge(series_advance(&own, hour, &out), record, &merged);
        uptime_series_append(&out, hour, buf_slice(&merged));
    }
    buf_append_slice(&out, own);
    buf_close(series);
    *series = out;
}

static void series_add(struct buf *series, int64_t time_s, struct writer *w)
{
    AUTO_BUF record = {};
    AUTO_BUF one = {};
    writer_finish(w, &record);
    uptime_series_append(&one, (uint32_t)(time_s / UPTIME_HOUR_S), buf_slice(&record));
    uptime_series_merge(series, buf_slice(&one));
}

static struct slice text_prepare(const char *text, struct buf *space)
{
    escape_text(slice_str(text), ESCAPE_LINE, space);
    struct slice s = slice_first(buf_slice(space), UPTIME_TEXT_MAX);
    while (!utf8_valid(s))
        s.n--;
    return s;
}

void uptime_series_add_run(struct buf *series, int64_t start_s, int64_t end_s, uint32_t states, const char *cause)
{
    AUTO_BUF space = {};
    struct slice text = text_prepare(cause, &space);
    while (start_s >= 0 && start_s < end_s) {
        struct writer w = {0};
        int64_t hour_s = start_s - start_s % UPTIME_HOUR_S;
        int64_t end = end_s - hour_s < UPTIME_HOUR_S ? end_s - hour_s : UPTIME_HOUR_S;
        run_write(&w, (struct uptime_run){.end = (uint16_t)(start_s - hour_s)});
        run_write(&w, run_make((uint16_t)end, states, text));
        series_add(series, hour_s, &w);
        start_s = hour_s + end;
    }
}

void uptime_series_add_tally(struct buf *series, int64_t time_s, const struct uptime_tally *tally)
{
    struct writer w = {0};
    tally_write(&w, tally);
    series_add(series, time_s, &w);
}

void uptime_series_add_event(struct buf *series, int64_t time_s, enum uptime_event_kind kind, const char *text)
{
    AUTO_BUF space = {};
    struct writer w = {0};
    event_write(&w,
                &(struct uptime_event){(uint16_t)(time_s % UPTIME_HOUR_S), (uint8_t)kind, text_prepare(text, &space)});
    series_add(series, time_s, &w);
}
