/* A VTIMEZONE is compiled to a table of transitions, which is cached by the hash of its text. */
#include "node/groupware/calendar/zone.h"

#include "base/lru.h"
#include "node/groupware/calendar/recurrence.h"
#include "node/groupware/calendar/zone_names.h"

#include <stdlib.h>

#define NEAR_HORIZON INT64_C(4102444800) /* 2100: the later transitions are computed only on demand */
enum { TRANSITIONS_MAX = 40000, CACHE_BYTES = 8 * 1024 * 1024, NAME_STEPS = 50 };

struct transition {
    int64_t at;            /* UTC */
    int32_t before, after; /* offsets */
    size_t observance;     /* counted from 0 */
};

struct calendar_zone {
    const struct tzif *named;
    const struct ical_node *definition;
    struct arena *arena;
    int64_t *budget, horizon;
    const struct transition *transitions; /* sorted; complete up to the horizon */
    size_t n;
};

/* ---- compiling ---- */

struct compiler {
    struct calendar_zone *zone;
    int64_t horizon;
    struct buf table;
    struct transition next;
};

static bool offset_read(struct slice text, int32_t *offset_r)
{
    uint64_t n;
    if ((text.n != 5 && text.n != 7) || (text.p[0] != '+' && text.p[0] != '-') ||
        slice_u64(slice_from(text, 1), 235959, &n))
        return false;
    n *= text.n == 5 ? 100 : 1;
    *offset_r = (text.p[0] == '-' ? -1 : 1) * (int32_t)(n / 10000 * 3600 + n / 100 % 100 * 60 + n % 100);
    return abs(*offset_r) < ICAL_DAY_S;
}

static bool transition_add(void *arg, int64_t local)
{
    struct compiler *c = arg;
    c->next.at = local - c->next.before;
    buf_append(&c->table, &c->next, sizeof c->next);
    if (buf_len(&c->table) > TRANSITIONS_MAX * sizeof c->next)
        *c->zone->budget = -1;
    return true;
}

static void rule_compile(struct compiler *c, struct slice text, struct ical_time start)
{
    struct ical_rule rule;
    if (!ical_rule_read(c->zone->arena, text, &rule) || rule.uses_rscale)
        return;
    /* Clients write UNTIL in UTC, in local time, or in local time marked as UTC. A day's margin suits all. */
    int64_t to = i64_min(rule.until.s, c->horizon) + ICAL_DAY_S;
    recurrence_expand(&(struct recurrence){&rule, start, true, start.s, to, c->zone->budget, transition_add, c});
}

static void observance_compile(struct compiler *c, const struct ical_node *observance)
{
    struct ical_time start, date;
    if (!ical_time_read(ical_value(observance, "DTSTART"), &start) ||
        !offset_read(ical_value(observance, "TZOFFSETTO"), &c->next.after))
        return;
    if (!offset_read(ical_value(observance, "TZOFFSETFROM"), &c->next.before))
        c->next.before = c->next.after;
    transition_add(c, start.s);
    ICAL_EACH_PROPERTY(rule, observance, "RRULE")
        rule_compile(c, rule->value, start);
    ICAL_EACH_PROPERTY(dates, observance, "RDATE")
        for (struct slice rest = dates->value; rest.n > 0;)
            if (ical_time_read(ical_split(&rest, ','), &date))
                transition_add(c, date.s + (date.form == ICAL_FORM_UTC ? c->next.before : 0));
}

static int transition_compare(const void *a, const void *b)
{
    const struct transition *x = a, *y = b;
    return x->at != y->at ? (x->at > y->at) - (x->at < y->at) : (int)x->observance - (int)y->observance;
}

static struct bytes *compile(struct calendar_zone *z, int64_t horizon)
{
    struct compiler c = {.zone = z, .horizon = horizon};
    ICAL_EACH_COMPONENT(observance, z->definition, NULL) {
        observance_compile(&c, observance);
        c.next.observance++;
    }
    struct bytes *table = bytes_copy(buf_slice(&c.table));
    qsort(table->p, table->n / sizeof c.next, sizeof c.next, transition_compare);
    buf_close(&c.table);
    return table;
}

static void table_load(struct calendar_zone *z, int64_t horizon)
{
    static struct lru cache;
    if (!cache.config.values)
        lru_init(&cache, (struct lru_config){.values = &lru_bytes, .weight_max = CACHE_BYTES, .count_max = 1024});
    struct lru_key key = {.name = body_hash_of(z->definition->raw), .kind = horizon > NEAR_HORIZON};
    struct bytes *table = lru_get(&cache, key, NULL);
    if (!table) {
        table = compile(z, horizon);
        if (*z->budget >= 0)
            lru_add(&cache, key, table, table->n);
    }
    if (*z->budget >= 0) { /* a partial table must not serve the next item */
        z->horizon = horizon;
        z->transitions = (const void *)arena_copy(z->arena, bytes_slice(table)).p;
        z->n = table->n / sizeof *z->transitions;
    }
    bytes_unref(&table);
}

struct calendar_zone *calendar_zone_open(struct arena *a, const struct ical_node *definition, struct slice name,
                                         int64_t *budget)
{
    struct calendar_zone *z = arena_alloc(a, sizeof *z);
    *z = (struct calendar_zone){.definition = definition, .arena = a, .budget = budget};
    if (definition)
        table_load(z, NEAR_HORIZON);
    *budget -= NAME_STEPS;
    z->named = zone_name_find(name);
    return z->named || z->n > 0 ? z : NULL;
}

/* ---- converting ---- */

static size_t transitions_until(struct calendar_zone *z, int64_t utc)
{
    if (utc > z->horizon && *z->budget >= 0)
        table_load(z, INT64_MAX);
    size_t low = 0;
    for (size_t high = z->n; low < high;) {
        size_t middle = (low + high) / 2;
        if (z->transitions[middle].at <= utc)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

int64_t calendar_zone_to_local(struct calendar_zone *z, int64_t utc)
{
    if (!z)
        return utc;
    size_t n = z->n > 0 ? transitions_until(z, utc) : 0;
    if (n == 0 && z->named) /* some exports define only the recent years */
        return tzif_to_local(z->named, utc);
    return utc + (n > 0 ? z->transitions[n - 1].after : z->transitions[0].before);
}

static int64_t zone_to_local(void *z, int64_t utc)
{
    return calendar_zone_to_local(z, utc);
}

int64_t calendar_zone_to_utc(struct calendar_zone *z, int64_t local)
{
    return local_time_to_utc(zone_to_local, z, local);
}

static void observance_summarize(const struct ical_node *observance, struct buf *out)
{
    buf_append_slice(out, observance->raw_begin);
    ICAL_EACH_PROPERTY(property, observance, NULL)
        if (words_have("DTSTART TZOFFSETFROM TZOFFSETTO RRULE RDATE", property->name))
            ical_write(property, out);
    buf_append_slice(out, observance->raw_end);
}

void calendar_zone_summarize(struct calendar_zone *z, int64_t utc, struct buf *out)
{
    if (!z || z->n == 0)
        return;
    size_t past = transitions_until(z, utc), n = 0;
    ICAL_EACH_COMPONENT(observance, z->definition, NULL)
        n++;
    bool *is_needed = arena_alloc(z->arena, n);
    for (size_t i = past - (past > 0); i < z->n; i++)
        is_needed[z->transitions[i].observance] = true;
    buf_append_slice(out, z->definition->raw_begin);
    ical_write(ical_property(z->definition, "TZID"), out);
    ICAL_EACH_COMPONENT(observance, z->definition, NULL)
        if (*is_needed++)
            observance_summarize(observance, out);
    buf_append_slice(out, z->definition->raw_end);
}
