#include "node/groupware/calendar/child.h"

#include "base/clock.h"
#include "node/groupware/calendar/request.h"
#include "node/groupware/calendar/series.h"
#include "node/groupware/calendar/zone_names.h"
#include "node/core/sandbox/child.h"

enum { TURN_MS = 20, TURN_BYTES = 1024 * 1024 }; /* after either, a job leaves its other items for the next one */

static void answer_write(const struct calendar_request *request, struct series *s, struct buf *out)
{
    struct ical_instance *instances;
    switch (request->operation) {
    case CALENDAR_OP_ANALYZE:
        calendar_range_write(series_judge(s), out);
        buf_put_u8(out, s->is_recurring);
        series_summarize(s, out);
        break;
    case CALENDAR_OP_FILTER:
        buf_put_u8(out, ical_filter_matches(request->filter, s->calendar->parent, series_overlaps, s));
        break;
    case CALENDAR_OP_INSTANCES:
        for (size_t i = 0, n = series_instances(s, request->range, &instances); i < n; i++)
            calendar_instance_write(&instances[i], out);
        break;
    case CALENDAR_OP_REWRITE:
        series_rewrite(s, request->how, request->range, out);
        break;
    }
}

static void item_run(const struct calendar_request *request, struct series *s, struct slice text, struct buf *result)
{
    AUTO_BUF answer = {};
    struct ical_node *calendar = ical_component(ical_parse(s->arena, text), NULL);
    series_read(s, calendar);
    bool is_readable = calendar && s->entry_n <= ICAL_ENTRIES_MAX && *s->budget >= 0;
    if (is_readable)
        answer_write(request, s, &answer);
    bool fits = buf_len(&answer) <= CALENDAR_ANSWER_MAX;
    buf_put_u8(result, !is_readable || !fits || *s->budget < 0);
    buf_put_bytes(result, fits ? buf_slice(&answer) : slice_make(NULL, 0));
}

static struct calendar_zone *floating_zone_open(struct arena *a, struct slice text, int64_t *budget)
{
    while (text.n > 0 && text.p[0] <= ' ') /* XML's indentation */
        text = slice_from(text, 1);
    const struct ical_node *definition = ical_component(ical_component(ical_parse(a, text), NULL), "VTIMEZONE");
    struct calendar_zone *zone =
        calendar_zone_open(a, definition, definition ? ical_value(definition, "TZID") : text, budget);
    return *budget >= 0 ? zone : NULL;
}

void calendar_job_run(struct slice job, struct buf *result)
{
    AUTO_ARENA job_arena = {}, item_arena = {};
    struct reader in = {.in = job};
    int64_t budget = SERIES_STEPS;
    struct calendar_request request = calendar_request_read(&in, &job_arena);
    struct calendar_zone *floating = floating_zone_open(&job_arena, request.zone, &budget);
    int64_t end_ms = clock_steady_ms() + TURN_MS;
    do {
        struct series s = {.arena = &item_arena, .floating = floating, .budget = &budget};
        budget = SERIES_STEPS;
        item_run(&request, &s, read_bytes(&in, SIZE_MAX), result);
        arena_reset(&item_arena);
    } while (in.in.n > 0 && buf_len(result) < TURN_BYTES && clock_steady_ms() < end_ms);
}

_Noreturn void calendar_child_main(void)
{
    zone_names_load();
    parser_child_serve(calendar_job_run);
}
