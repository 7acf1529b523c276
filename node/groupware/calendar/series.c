#include "node/groupware/calendar/series.h"

#include "base/order.h"

#include <stdlib.h>

/* ---- values ---- */

/* Outlook leaves the commas of a TZID property unescaped, and others escape them in the parameter too. */
static const struct ical_node *definition_find(struct series *s, struct slice name)
{
    for (const struct ical_node *node = s->calendar->first; node && --*s->budget >= 0; node = node->next) {
        struct slice id = ical_is(node, "VTIMEZONE") ? ical_value(node, "TZID") : slice_make(NULL, 0);
        if (id.n <= 2 * name.n && (slice_eq(id, name) || slice_eq(ical_unescape(s->arena, id), name)))
            return node;
    }
    return NULL;
}

static struct calendar_zone *zone_find(struct series *s, struct slice name)
{
    struct series_zone *z = s->zones;
    while (z && !slice_eq(z->name, name) && --*s->budget >= 0)
        z = z->next;
    if (!z) {
        z = arena_alloc(s->arena, sizeof *z);
        *z = (struct series_zone){s->zones, name,
                                  calendar_zone_open(s->arena, definition_find(s, name), name, s->budget)};
        s->zones = z;
    }
    return z->zone;
}

bool series_time_read(struct series *s, const struct ical_node *property, struct slice value, struct zoned_time *time_r)
{
    *s->budget -= 2 + (int64_t)property->params.n / 16;
    if (*s->budget < 0 || !ical_time_read(slice_first(value, slice_find(value, '/')), &time_r->local))
        return false;
    struct slice name = slice_trim(ical_param(property, "TZID"));
    time_r->zone = time_r->local.form == ICAL_FORM_LOCAL && name.n > 0 ? zone_find(s, name) : NULL;
    time_r->is_floating = !time_r->zone && time_r->local.form != ICAL_FORM_UTC;
    if (time_r->is_floating)
        time_r->zone = s->floating;
    s->earliest = i64_min(s->earliest, time_r->local.s);
    return true;
}

static bool property_read(struct series *s, const struct ical_node *property, struct zoned_time *time_r)
{
    return property && series_time_read(s, property, property->value, time_r);
}

static int64_t utc_of(struct zoned_time t)
{
    return calendar_zone_to_utc(t.zone, t.local.s);
}

bool series_utc_read(struct series *s, const struct ical_node *property, int64_t *utc_r)
{
    struct zoned_time t;
    if (!property_read(s, property, &t))
        return false;
    *utc_r = utc_of(t);
    return true;
}

bool series_id_read(struct series *s, const struct ical_node *property, struct slice value, int64_t *id_r)
{
    struct zoned_time t;
    if (!series_time_read(s, property, value, &t))
        return false;
    struct zoned_time start = s->master ? s->master->start : t;
    if (start.local.form == ICAL_FORM_DATE || t.local.form == ICAL_FORM_DATE)
        t.local.s = start.local.s +
                    ICAL_DAY_S * (ical_floor_div(t.local.s, ICAL_DAY_S) - ical_floor_div(start.local.s, ICAL_DAY_S));
    if (start.is_floating || t.is_floating)
        t.zone = start.zone;
    *id_r = utc_of(t);
    return true;
}

int64_t series_time_add(struct calendar_zone *zone, int64_t utc, struct ical_duration duration)
{
    if (duration.days != 0)
        utc = calendar_zone_to_utc(zone, calendar_zone_to_local(zone, utc) + duration.days * ICAL_DAY_S);
    return utc + duration.s;
}

/* ---- entries ---- */

static enum ical_busy busy_of(const struct ical_node *entry)
{
    if (!ical_is(entry, "VEVENT") || ical_value_is(entry, "TRANSP", "TRANSPARENT") ||
        ical_value_is(entry, "STATUS", "CANCELLED"))
        return ICAL_FREE;
    return ical_value_is(entry, "STATUS", "TENTATIVE") ? ICAL_BUSY_TENTATIVE : ICAL_BUSY;
}

/* The tables of RFC 4791 9.9. An end before the start is taken as the start. */
static void length_read(struct series *s, struct series_entry *e)
{
    struct zoned_time end;
    bool is_task = ical_is(e->node, "VTODO"), is_date = e->start.local.form == ICAL_FORM_DATE;
    bool has_end = property_read(s, ical_property(e->node, is_task ? "DUE" : "DTEND"), &end);
    bool has_duration = !has_end && ical_duration_read(ical_value(e->node, "DURATION"), &e->length);
    bool has_dtstart = ical_property(e->node, "DTSTART");
    if (has_end && is_date)
        e->length.days = (end.local.s - e->start.local.s + ICAL_DAY_S - 1) / ICAL_DAY_S;
    else if (has_end)
        e->length.s = calendar_zone_to_utc(end.is_floating ? e->start.zone : end.zone, end.local.s) - utc_of(e->start);
    else if (!has_duration && !has_dtstart && s->master)
        e->length = s->master->length;
    if (e->length.days <= 0 && e->length.s <= 0)
        e->length = (struct ical_duration){.days = is_date && !is_task};
    bool is_instant = e->length.days == 0 && e->length.s == 0;
    e->closed_start = is_task && is_instant && (has_end || has_duration);
    e->closed_end = is_task ? has_duration || (is_instant && has_dtstart) : is_instant;
}

static void entry_read(struct series *s, struct series_entry *e)
{
    const struct ical_node *id = ical_property(e->node, "RECURRENCE-ID");
    e->busy = busy_of(e->node);
    e->is_override = id && series_id_read(s, id, id->value, &e->id);
    e->changes_future = e->is_override && s->master && ical_param_is(id, "RANGE", "THISANDFUTURE");
    e->has_start = property_read(s, ical_property(e->node, "DTSTART"), &e->start) ||
                   property_read(s, ical_property(e->node, "DUE"), &e->start) || property_read(s, id, &e->start);
    if (e->has_start)
        length_read(s, e);
    s->is_recurring |= id || ical_value(e->node, "RRULE").n > 0 || ical_property(e->node, "RDATE");
}

static void exclusions_read(struct series *s)
{
    AUTO_BUF ids = {};
    int64_t id;
    for (size_t i = 0; i < s->entry_n; i++)
        if (s->entries[i].is_override)
            buf_append(&ids, &s->entries[i].id, sizeof id);
    ICAL_EACH_PROPERTY(dates, s->master ? s->master->node : NULL, "EXDATE")
        for (struct slice rest = dates->value; rest.n > 0;)
            if (series_id_read(s, dates, ical_split(&rest, ','), &id))
                buf_append(&ids, &id, sizeof id);
    s->excluded = (void *)arena_copy(s->arena, buf_slice(&ids)).p;
    s->excluded_n = buf_len(&ids) / sizeof id;
    qsort(s->excluded, s->excluded_n, sizeof id, order_i64);
}

bool series_excludes(const struct series *s, int64_t id)
{
    return bsearch(&id, s->excluded, s->excluded_n, sizeof id, order_i64);
}

void series_read(struct series *s, struct ical_node *calendar)
{
    const struct ical_node *master = ical_master(calendar);
    uint32_t index = 0;
    s->calendar = calendar;
    s->earliest = ICAL_TIME_MAX;
    ICAL_EACH_ENTRY(node, calendar)
        s->entry_n++;
    s->entries = arena_alloc(s->arena, s->entry_n * sizeof *s->entries);
    ICAL_EACH_ENTRY(node, calendar) {
        struct series_entry *e = &s->entries[index];
        *e = (struct series_entry){.node = node, .index = index++};
        if (node == master) { /* first, because the overrides depend on it */
            entry_read(s, e);
            s->master = e->has_start ? e : NULL;
        }
    }
    for (size_t i = 0; i < s->entry_n; i++)
        if (s->entries[i].node != master)
            entry_read(s, &s->entries[i]);
    exclusions_read(s);
}
