/* CALDAV:expand, limit-recurrence-set and limit-freebusy-set (RFC 4791 9.6.5 to 9.6.7). Calendar process only. */
#include "node/groupware/calendar/request.h"
#include "node/groupware/calendar/series.h"

/* ---- UTC ---- */

/* The value may be a list of times or periods. A time in an unknown zone becomes floating. */
static void property_to_utc(struct series *s, struct ical_node *property)
{
    AUTO_BUF value = {};
    struct zoned_time t;
    char text[ICAL_TIME_TEXT_SIZE];
    for (struct slice rest = property->value; rest.n > 0;) {
        struct slice part = slice_first(rest, slice_find(rest, ','));
        size_t n = slice_find(part, '/');
        part.n = n;
        if (series_time_read(s, property, part, &t) && !t.is_floating)
            part = ical_time_text(calendar_zone_to_utc(t.zone, t.local.s), ICAL_FORM_UTC, text);
        buf_append_slice(&value, part);
        buf_append_slice(&value, slice_first(slice_from(rest, n), 1));
        rest = slice_from(rest, n + 1);
    }
    ical_value_set(property, buf_slice(&value));
    ical_param_remove(property, "TZID");
}

static void component_to_utc(struct series *s, struct ical_node *component)
{
    ICAL_EACH_PROPERTY(property, component, NULL)
        if (ical_param(property, "TZID").p)
            property_to_utc(s, property);
    ICAL_EACH_COMPONENT(child, component, NULL)
        if (!ical_is(child, "VTIMEZONE"))
            component_to_utc(s, child);
    ical_remove_all(component, "VTIMEZONE");
}

/* ---- expand ---- */

/* Dates and floating times keep their form. */
static void time_set(struct ical_node *entry, const char *name, int64_t utc, const struct zoned_time *like)
{
    char text[ICAL_TIME_TEXT_SIZE];
    enum ical_time_form form = like->is_floating ? like->local.form : ICAL_FORM_UTC;
    int64_t t = like->is_floating ? calendar_zone_to_local(like->zone, utc) : utc;
    struct ical_node *property = ical_set(entry, name, ical_time_text(t, form, text));
    ical_param_remove(property, "RANGE");
    if (form == ICAL_FORM_DATE)
        ical_param_set(property, "VALUE", SLICE_LITERAL("DATE"));
    else
        ical_param_remove(property, "VALUE");
}

static void times_set(const struct series *s, struct ical_node *copy, const struct ical_instance *i)
{
    const struct series_entry *e = &s->entries[i->entry];
    const char *end = ical_is(copy, "VTODO") ? "DUE" : "DTEND";
    bool has_other_length = !i->is_all_day && i->end - i->start != e->length.days * ICAL_DAY_S + e->length.s;
    if (ical_property(copy, "DTSTART") || !ical_property(copy, "DUE"))
        time_set(copy, "DTSTART", i->start, &e->start);
    if (ical_property(copy, end) || has_other_length || (!ical_property(e->node, "DTSTART") && i->end > i->start)) {
        time_set(copy, end, i->end, &e->start);
        ical_remove_all(copy, "DURATION");
    }
    if (s->is_recurring && (s->master || !e->is_override))
        time_set(copy, "RECURRENCE-ID", i->recurrence_id, s->master ? &s->master->start : &e->start);
}

static void expand(struct series *s, struct ical_range range, struct buf *out)
{
    struct ical_instance *instances;
    AUTO_ARENA scratch = {};
    size_t n = series_instances(s, range, &instances);
    ICAL_EACH_ENTRY(entry, s->calendar)
        ICAL_EACH_PROPERTY(property, entry, NULL)
            if (words_have("RRULE RDATE EXRULE EXDATE", property->name))
                ical_remove(property);
    component_to_utc(s, s->calendar);
    buf_append_str(out, "BEGIN:VCALENDAR\r\n");
    ICAL_EACH_PROPERTY(property, s->calendar, NULL)
        ical_write(property, out);
    for (size_t i = 0; i < n && *s->budget >= 0 && buf_len(out) <= CALENDAR_ANSWER_MAX; i++) {
        const struct series_entry *e = &s->entries[instances[i].entry];
        struct ical_node *copy = ical_clone(&scratch, e->node);
        if (e->has_start)
            times_set(s, copy, &instances[i]);
        ical_write(copy, out);
        arena_reset(&scratch);
    }
    buf_append_str(out, "END:VCALENDAR\r\n");
}

/* ---- limits ---- */

/* An override also matters where it takes an instance away. */
static void overrides_limit(struct series *s, struct ical_range range)
{
    for (const struct series_entry *e = s->entries; e < s->entries + s->entry_n; e++) {
        const struct series_entry *original = s->master ? s->master : e;
        int64_t end = series_time_add(original->start.zone, e->id, original->length) + original->closed_end;
        bool replaces = e->id < range.end && (e->changes_future || end > range.start);
        if (e->is_override && !replaces && !series_overlaps(s, e->node, range))
            ical_remove(e->node);
    }
}

static void periods_limit(struct ical_node *periods, struct ical_range range)
{
    AUTO_BUF kept = {};
    struct ical_time start;
    int64_t end;
    for (struct slice rest = periods->value; rest.n > 0;) {
        struct slice period = ical_split(&rest, ',');
        if (ical_period_read(period, &start, &end) && range.start < end && range.end > start.s)
            buf_printf(&kept, "%s%.*s", buf_len(&kept) > 0 ? "," : "", (int)period.n, period.p);
    }
    ical_value_set(periods, buf_slice(&kept));
    if (buf_len(&kept) == 0)
        ical_remove(periods);
}

void series_rewrite(struct series *s, enum calendar_rewrite how, struct ical_range range, struct buf *out)
{
    const struct ical_node *freebusy = ical_component(s->calendar, "VFREEBUSY");
    if (how == CALENDAR_EXPAND && !freebusy) {
        expand(s, range, out);
        return;
    }
    if (how == CALENDAR_LIMIT_RECURRENCE)
        overrides_limit(s, range);
    else if (how == CALENDAR_LIMIT_FREEBUSY)
        ICAL_EACH_PROPERTY(periods, freebusy, "FREEBUSY")
            periods_limit(periods, range);
    else
        component_to_utc(s, s->calendar);
    ical_write(s->calendar, out);
}
