/* What is computed once, when an item is stored: its span, the cost of its rules, and its summary. Calendar process only.
 *
 * The summary is stored, and is itself iCalendar: those of the item's lines that decide its times. */
#include "node/groupware/calendar/series.h"
#include "protocol/ical/rule.h"

#define YEAR_S (366 * ICAL_DAY_S)
#define PADDING_S ICAL_DAY_S /* for floating times, and for changes of the tz database */

struct tally {
    struct ical_range span;
    size_t n;
};

static void span_extend(struct ical_range *span, int64_t start, int64_t end)
{
    span->start = i64_max(ICAL_TIME_MIN, i64_min(span->start, start - PADDING_S));
    span->end = i64_min(ICAL_TIME_MAX, i64_max(span->end, end + PADDING_S));
}

static bool instance_count(void *arg, const struct ical_instance *instance)
{
    struct tally *t = arg;
    span_extend(&t->span, instance->start, instance->end);
    return ++t->n <= ICAL_INSTANCES_MAX;
}

/* The latest UNTIL among the rules without COUNT; ICAL_TIME_MIN if there are none. */
static int64_t rules_end(const struct series *s)
{
    struct ical_rule rule;
    int64_t end = ICAL_TIME_MIN;
    ICAL_EACH_PROPERTY(property, s->master->node, "RRULE")
        if (ical_rule_read(s->arena, property->value, &rule) && rule.count == 0)
            end = i64_max(end, rule.until.s);
    return end;
}

/* Of a rule without COUNT, only the first year is expanded. After its UNTIL, dates and other rules may add instances. */
static bool entry_judge(struct series *s, const struct series_entry *e, struct tally *t)
{
    int64_t start = e->start.local.s, length = e->length.days * ICAL_DAY_S + e->length.s;
    int64_t end = s->master && (e == s->master || e->changes_future) ? rules_end(s) : ICAL_TIME_MIN;
    if (e->has_start)
        span_extend(&t->span, start, start + length);
    if (end <= start + YEAR_S && !(e->changes_future && end > ICAL_TIME_MIN))
        return series_entry_each(s, e, (struct ical_range){ICAL_TIME_MIN, ICAL_TIME_MAX}, instance_count, t);
    end = e->changes_future ? ICAL_TIME_MAX : end + length + 2 * ICAL_DAY_S;
    span_extend(&t->span, start, end);
    return series_entry_each(s, e, (struct ical_range){ICAL_TIME_MIN, start + YEAR_S}, instance_count, t) &&
           (end >= ICAL_TIME_MAX ||
            series_entry_each(s, e, (struct ical_range){end, ICAL_TIME_MAX}, instance_count, t));
}

struct ical_range series_judge(struct series *s)
{
    struct tally t = {.span = {ICAL_TIME_MAX, ICAL_TIME_MIN}};
    for (size_t i = 0; i < s->entry_n; i++)
        if (!entry_judge(s, &s->entries[i], &t))
            *s->budget = -1;
    return t.span.start <= t.span.end ? t.span : (struct ical_range){ICAL_TIME_MIN, ICAL_TIME_MAX};
}

static void entry_summarize(const struct series_entry *e, struct buf *out)
{
    const char *names =
        e->has_start ? "DTSTART DTEND DUE DURATION RRULE RDATE EXRULE EXDATE RECURRENCE-ID STATUS TRANSP FREEBUSY"
                     : "CREATED COMPLETED FREEBUSY";
    buf_append_slice(out, e->node->raw_begin);
    ICAL_EACH_PROPERTY(property, e->node, NULL)
        if (words_have(names, property->name))
            ical_write(property, out);
    buf_append_slice(out, e->node->raw_end);
}

void series_summarize(struct series *s, struct buf *out)
{
    buf_append_slice(out, s->calendar->raw_begin);
    for (const struct series_zone *z = s->zones; z; z = z->next)
        calendar_zone_summarize(z->zone, s->earliest - 3 * ICAL_DAY_S, out);
    for (size_t i = 0; i < s->entry_n; i++)
        entry_summarize(&s->entries[i], out);
    buf_append_slice(out, s->calendar->raw_end);
}
