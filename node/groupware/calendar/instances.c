/* The recurrence set of an item (RFC 5545 3.8.5), and its overlap with a time range (RFC 4791 9.9). Calendar process only. */
#include "node/groupware/calendar/recurrence.h"
#include "node/groupware/calendar/series.h"

#include <stdlib.h>

enum { INSTANCE_STEPS = 2, EXRULE_STEPS = 10 };

struct walk {
    struct series *s;
    const struct series_entry *e;
    struct ical_range range;
    series_visitor *visit;
    void *arg;

    struct ical_range ids; /* the master's instances that belong to the entry */
    int64_t shift;         /* by which the entry moves them, on the master's clock */
    int64_t until;         /* of the current rule, in UTC */
    struct ical_rule exrules[ICAL_RULES_MAX];
    size_t exrule_n;
};

static bool offer(const struct walk *w, int64_t id, int64_t start, struct ical_duration length)
{
    const struct series_entry *e = w->e;
    struct ical_instance i = {.start = start, .recurrence_id = id, .entry = e->index, .busy = e->busy};
    i.local_start = calendar_zone_to_local(e->start.zone, start);
    i.is_all_day = e->start.local.form == ICAL_FORM_DATE;
    if (i.is_all_day) /* some zones skip midnight */
        i.local_start = ical_floor_div(i.local_start, ICAL_DAY_S) * ICAL_DAY_S;
    i.end = length.days ? calendar_zone_to_utc(e->start.zone, i.local_start + length.days * ICAL_DAY_S) : start;
    i.end = i64_max(start, i.end + length.s);
    return w->range.start >= i.end + e->closed_end || w->range.end <= i.start - e->closed_start || w->visit(w->arg, &i);
}

/* ---- the master's instances ---- */

/* A date includes its whole day. */
static int64_t until_of(const struct walk *w, const struct ical_rule *rule)
{
    const struct zoned_time *start = &w->s->master->start;
    if (rule->until.s == ICAL_TIME_MAX || (rule->until.form == ICAL_FORM_UTC && !start->is_floating))
        return rule->until.s;
    return calendar_zone_to_utc(start->zone, rule->until.s + (rule->until.form == ICAL_FORM_DATE ? ICAL_DAY_S - 1 : 0));
}

static bool time_found(void *, int64_t)
{
    return false;
}

static bool exrule_matches(const struct walk *w, int64_t id, int64_t local)
{
    for (size_t i = 0; i < w->exrule_n; i++) {
        struct recurrence r = {
            &w->exrules[i], w->s->master->start.local, false, local, local, w->s->budget, time_found, NULL};
        *w->s->budget -= EXRULE_STEPS;
        if (id <= until_of(w, r.rule) && !recurrence_expand(&r))
            return true;
    }
    return false;
}

static bool occurrence_offer(const struct walk *w, int64_t id, int64_t local, struct ical_duration length)
{
    *w->s->budget -= INSTANCE_STEPS;
    if (id < w->ids.start || id >= w->ids.end || series_excludes(w->s, id) || exrule_matches(w, id, local))
        return true;
    return offer(w, id, w->shift ? calendar_zone_to_utc(w->s->master->start.zone, local + w->shift) : id, length);
}

static bool local_offer(void *arg, int64_t local)
{
    const struct walk *w = arg;
    int64_t id = calendar_zone_to_utc(w->s->master->start.zone, local);
    return id > w->until || occurrence_offer(w, id, local, w->e->length);
}

/* No zone is a day or more from UTC, which bounds the local times to look at. */
static bool rule_walk(struct walk *w, struct slice text)
{
    struct ical_rule rule;
    if (!ical_rule_read(w->s->arena, text, &rule))
        return true;
    w->until = until_of(w, &rule);
    int64_t length = w->e->length.days * ICAL_DAY_S + w->e->length.s;
    int64_t from = i64_max(w->range.start - length - w->shift, w->ids.start) - ICAL_DAY_S;
    int64_t to = i64_min(i64_min(w->range.end - w->shift, w->ids.end), w->until) + ICAL_DAY_S;
    return from > to || recurrence_expand(&(struct recurrence){&rule, w->s->master->start.local, true, from, to,
                                                               w->s->budget, local_offer, w});
}

static bool dates_walk(const struct walk *w, const struct ical_node *dates)
{
    for (struct slice rest = dates->value; rest.n > 0;) {
        struct slice value = ical_split(&rest, ','), tail = slice_from(value, slice_find(value, '/') + 1);
        struct ical_duration length = w->e->length;
        int64_t id, end;
        if (!series_id_read(w->s, dates, value, &id))
            continue;
        if (tail.n > 0 && !ical_duration_read(tail, &length) && series_id_read(w->s, dates, tail, &end))
            length = (struct ical_duration){.s = end - id};
        if (!occurrence_offer(w, id, calendar_zone_to_local(w->s->master->start.zone, id), length))
            return false;
    }
    return true;
}

static bool master_walk(struct walk *w)
{
    const struct series *s = w->s;
    *s->budget -= (int64_t)(s->entry_n + s->master->node->raw.n / 16);
    for (size_t i = 0; i < s->entry_n; i++)
        if (s->entries[i].changes_future && s->entries[i].id > w->ids.start)
            w->ids.end = i64_min(w->ids.end, s->entries[i].id);
    ICAL_EACH_PROPERTY(rule, s->master->node, "EXRULE")
        if (w->exrule_n < ICAL_RULES_MAX && ical_rule_read(s->arena, rule->value, &w->exrules[w->exrule_n]))
            w->exrule_n++;
    bool more = local_offer(w, s->master->start.local.s);
    ICAL_EACH_PROPERTY(dates, s->master->node, "RDATE")
        more = more && dates_walk(w, dates);
    ICAL_EACH_PROPERTY(rule, s->master->node, "RRULE")
        more = more && rule_walk(w, rule->value);
    return more;
}

/* ---- entries ---- */

static bool undated_task_walk(const struct walk *w)
{
    int64_t created = ICAL_TIME_MIN, completed = ICAL_TIME_MAX;
    bool is_completed = series_utc_read(w->s, ical_property(w->e->node, "COMPLETED"), &completed);
    if (!series_utc_read(w->s, ical_property(w->e->node, "CREATED"), &created) && is_completed)
        created = completed;
    struct ical_instance i = {
        .start = i64_min(created, completed), .end = i64_max(created, completed), .entry = w->e->index};
    return w->range.start > i.end || w->range.end <= i.start - is_completed || w->visit(w->arg, &i);
}

static enum ical_busy period_type(const struct ical_node *periods)
{
    if (ical_param_is(periods, "FBTYPE", "FREE"))
        return ICAL_FREE;
    if (ical_param_is(periods, "FBTYPE", "BUSY-TENTATIVE"))
        return ICAL_BUSY_TENTATIVE;
    return ical_param_is(periods, "FBTYPE", "BUSY-UNAVAILABLE") ? ICAL_BUSY_UNAVAILABLE : ICAL_BUSY;
}

static bool periods_walk(const struct walk *w)
{
    ICAL_EACH_PROPERTY(periods, w->e->node, "FREEBUSY") {
        struct ical_instance i = {.entry = w->e->index, .busy = period_type(periods)};
        struct ical_time start;
        for (struct slice rest = periods->value; rest.n > 0;) {
            if (!ical_period_read(ical_split(&rest, ','), &start, &i.end) || i.end < start.s)
                continue;
            i.start = i.local_start = i.recurrence_id = start.s;
            if (w->range.start < i.end && w->range.end > i.start && !w->visit(w->arg, &i))
                return false;
        }
    }
    return true;
}

bool series_entry_each(struct series *s, const struct series_entry *e, struct ical_range range, series_visitor *visit,
                       void *arg)
{
    struct walk w = {s, e, range, visit, arg, .ids = {ICAL_TIME_MIN, ICAL_TIME_MAX}, .until = ICAL_TIME_MAX};
    if (--*s->budget < 0)
        return false;
    if (ical_is(e->node, "VFREEBUSY"))
        return periods_walk(&w);
    if (!e->has_start)
        return !ical_is(e->node, "VTODO") || undated_task_walk(&w);
    if (e == s->master)
        return master_walk(&w);
    int64_t start = calendar_zone_to_utc(e->start.zone, e->start.local.s);
    bool more = offer(&w, e->is_override ? e->id : start, start, e->length);
    if (!more || !e->changes_future)
        return more;
    w.ids.start = e->id;
    w.shift =
        calendar_zone_to_local(s->master->start.zone, start) - calendar_zone_to_local(s->master->start.zone, e->id);
    return master_walk(&w);
}

static bool instance_collect(void *list, const struct ical_instance *instance)
{
    buf_append(list, instance, sizeof *instance);
    return buf_len(list) <= ICAL_INSTANCES_MAX * sizeof *instance;
}

static int instance_compare(const void *a, const void *b)
{
    const struct ical_instance *x = a, *y = b;
    const int64_t differences[] = {x->start - y->start, x->recurrence_id - y->recurrence_id, x->end - y->end,
                                   (int)x->busy - (int)y->busy};
    for (size_t i = 0; i < sizeof differences / sizeof differences[0]; i++)
        if (differences[i] != 0)
            return differences[i] < 0 ? -1 : 1;
    return 0;
}

size_t series_instances(struct series *s, struct ical_range range, struct ical_instance **instances_r)
{
    struct buf list = {0};
    for (size_t i = 0; i < s->entry_n; i++)
        if (!series_entry_each(s, &s->entries[i], range, instance_collect, &list))
            *s->budget = -1;
    struct ical_instance *all = *instances_r = (void *)arena_copy(s->arena, buf_slice(&list)).p;
    size_t n = buf_len(&list) / sizeof *all, kept = 0;
    buf_close(&list);
    qsort(all, n, sizeof *all, instance_compare);
    for (size_t i = 0; i < n; i++)
        if (kept == 0 || instance_compare(&all[kept - 1], &all[i]) != 0)
            all[kept++] = all[i];
    return kept;
}

/* ---- time-range filters ---- */

struct alarm {
    struct ical_range range;
    struct calendar_zone *zone;
    struct ical_duration offset;
    bool from_end;
    int64_t pause, repeating; /* seconds from the first ring to the next, and to the last */
};

static bool alarm_rings(const struct alarm *a, int64_t first)
{
    int64_t wait = first < a->range.start ? (a->range.start - first + a->pause - 1) / a->pause * a->pause : 0;
    return wait <= a->repeating && first + wait < a->range.end;
}

static bool alarm_is_silent(void *arg, const struct ical_instance *i)
{
    const struct alarm *a = arg;
    return !alarm_rings(a, series_time_add(a->zone, a->from_end ? i->end : i->start, a->offset));
}

static bool alarm_overlaps(struct series *s, const struct series_entry *e, const struct ical_node *node,
                           struct ical_range range)
{
    const struct ical_node *trigger = ical_property(node, "TRIGGER");
    struct alarm a = {range, e->start.zone, .from_end = ical_param_is(trigger, "RELATED", "END"), .pause = 1};
    struct ical_duration pause;
    uint64_t repeat;
    int64_t at;
    if (slice_u64(ical_value(node, "REPEAT"), ICAL_INSTANCES_MAX, &repeat) == 0 &&
        ical_duration_read(ical_value(node, "DURATION"), &pause)) {
        a.pause = i64_max(1, pause.days * ICAL_DAY_S + pause.s);
        a.repeating = i64_min(a.pause * (int64_t)repeat, ICAL_TIME_MAX);
    }
    if (series_utc_read(s, trigger, &at))
        return alarm_rings(&a, at);
    if (!e->has_start || !ical_duration_read(ical_value(node, "TRIGGER"), &a.offset))
        return false;
    int64_t offset = a.offset.days * ICAL_DAY_S + a.offset.s;
    struct ical_range near = {range.start - offset - a.repeating - ICAL_DAY_S, range.end - offset + ICAL_DAY_S};
    return !series_entry_each(s, e, near, alarm_is_silent, &a);
}

static bool instance_found(void *arg, const struct ical_instance *instance)
{
    return time_found(arg, instance->start);
}

bool series_overlaps(void *series, const struct ical_node *node, struct ical_range range)
{
    struct series *s = series;
    int64_t start, end;
    if (node->kind == ICAL_NODE_PROPERTY)
        return series_utc_read(s, node, &start) && range.start <= start && range.end > start;
    if (ical_is(node, "VFREEBUSY") && series_utc_read(s, ical_property(node, "DTSTART"), &start) &&
        series_utc_read(s, ical_property(node, "DTEND"), &end))
        return range.start <= end && range.end > start;
    for (const struct series_entry *e = s->entries; e < s->entries + s->entry_n; e++) {
        if (e->node == node)
            return !series_entry_each(s, e, range, instance_found, NULL);
        if (e->node == node->parent)
            return alarm_overlaps(s, e, node, range);
    }
    return false;
}
