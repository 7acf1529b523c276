/* Compares two revisions of a series by their occurrences, and ends a series. Pure. */
#include "base/arena_take.h"
#include "protocol/itip/meeting.h"

#include <stdlib.h>

#define HORIZON_S (ICAL_DAY_S * 366 * 10)

bool itip_recurs(const struct ical_node *entry)
{
    return ical_property(entry, "RRULE") || ical_property(entry, "RDATE");
}

size_t itip_instances(struct itip *t, const struct ical_node *top, int64_t from_s, struct ical_instance **instances_r)
{
    return t->expand ? t->expand(t, ical_written(top), (struct ical_range){from_s, t->now_s + HORIZON_S}, instances_r)
                     : 0;
}

/* What the master's rules produce, without exclusions and overrides. Empty if that is not known. */
static const struct itip_series *series_of(struct itip *t, const struct itip_meeting *m)
{
    if (!m->series->is_read && m->master) {
        struct ical_node *top = itip_frame(t, m);
        ical_remove_all(ical_append(top, ical_clone(t->arena, m->master)), "EXDATE");
        m->series->n = itip_instances(t, top, ICAL_TIME_MIN, &m->series->instances);
    }
    m->series->is_read = true;
    return m->series;
}

static int start_compare(const void *start, const void *instance)
{
    int64_t a = *(const int64_t *)start, b = ((const struct ical_instance *)instance)->start;
    return (a > b) - (a < b);
}

static const struct ical_instance *instance_find(struct itip *t, const struct itip_meeting *m, int64_t start)
{
    const struct itip_series *s = series_of(t, m);
    return s->n ? bsearch(&start, s->instances, s->n, sizeof *s->instances, start_compare) : NULL;
}

bool itip_produces(struct itip *t, const struct itip_meeting *m, int64_t key)
{
    return series_of(t, m)->n == 0 || instance_find(t, m, key);
}

bool itip_keeps(struct itip *t, const struct itip_meeting *before, const struct itip_meeting *after, int64_t key)
{
    if (itip_same(t, before->master, after->master, ITIP_TIMES))
        return true;
    const struct ical_instance *now = instance_find(t, after, key), *old = now ? instance_find(t, before, key) : NULL;
    return old && old->end == now->end;
}

bool itip_adds(struct itip *t, const struct itip_meeting *before, const struct itip_meeting *after, bool restores)
{
    if (itip_same(t, before->master, after->master, ITIP_TIMES)) {
        for (size_t i = 0; restores && i < before->excluded.n; i++) {
            int64_t key = before->excluded.slots[i].key;
            if (key + ICAL_DAY_S > t->now_s && !itip_find(&after->excluded, key))
                return true;
        }
        return false;
    }
    const struct itip_series *s = itip_recurs(before->master) ? series_of(t, after) : &(struct itip_series){0};
    bool has_future = s->n > 0 && s->instances[s->n - 1].end > t->now_s;
    for (const struct ical_instance *now = s->instances; s->n > 0 && now < s->instances + s->n; now++) {
        if ((has_future && now->end <= t->now_s) || itip_find(&after->excluded, now->start))
            continue;
        const struct ical_instance *old = instance_find(t, before, now->start);
        if (!old || old->end != now->end || (restores && itip_find(&before->excluded, now->start)))
            return true;
    }
    return s->n == 0;
}

bool itip_is_shortened(struct itip *t, const struct itip_meeting *before, const struct itip_meeting *after)
{
    return before && after && after->master && !itip_same(t, before->master, after->master, ITIP_TIMES) &&
           !itip_adds(t, before, after, false);
}

/* UNTIL has the form of DTSTART, but is in UTC if that has a zone (RFC 5545 3.3.10). */
static void rule_end(struct ical_node *rule, const struct ical_node *start, int64_t last_s)
{
    char text[ICAL_TIME_TEXT_SIZE];
    struct ical_time first = {0};
    struct buf parts = {0};
    (void)ical_time_read(slice_trim(start->value), &first);
    for (struct slice rest = rule->value; rest.n > 0;) {
        struct slice part = ical_split(&rest, ';');
        if (!slice_istarts(part, SLICE_LITERAL("UNTIL=")) && !slice_istarts(part, SLICE_LITERAL("COUNT=")))
            buf_printf(&parts, "%.*s;", (int)part.n, (const char *)part.p);
    }
    ical_time_text(last_s, ical_param(start, "TZID").n && first.form == ICAL_FORM_LOCAL ? ICAL_FORM_UTC : first.form,
                   text);
    buf_printf(&parts, "UNTIL=%s", text);
    ical_value_set(rule, arena_take(rule->arena, &parts));
}

static void dates_end(struct itip *t, struct ical_node *dates, int64_t key)
{
    struct ical_node *one = ical_clone(t->arena, dates);
    struct buf kept = {0};
    for (struct slice rest = dates->value; rest.n > 0;) {
        struct slice value = ical_split(&rest, ',');
        ical_value_set(one, slice_first(value, slice_find(value, '/')));
        if (itip_key(t, one) < key)
            buf_printf(&kept, "%s%.*s", buf_len(&kept) ? "," : "", (int)value.n, (const char *)value.p);
    }
    ical_value_set(dates, arena_take(t->arena, &kept));
    if (dates->value.n == 0)
        ical_remove(dates);
}

bool itip_end_before(struct itip *t, struct itip_meeting *m, int64_t key)
{
    const struct ical_node *start = ical_property(m->master, "DTSTART");
    const struct itip_series *s = series_of(t, m);
    if (!start || itip_key(t, start) >= key)
        return false;
    if (s->n == 0 || s->instances[s->n - 1].start >= key) { /* otherwise it ends earlier anyway */
        ICAL_EACH_PROPERTY(rule, m->master, "RRULE")
            rule_end(rule, start, key - 1);
        ICAL_EACH_PROPERTY(dates, m->master, "RDATE")
            dates_end(t, dates, key);
    }
    for (size_t i = 0; i < m->entries.n; i++)
        if (m->entries.slots[i].key >= key)
            ical_remove(m->entries.slots[i].node);
    itip_reindex(t, m);
    return true;
}
