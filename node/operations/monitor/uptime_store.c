#include "node/operations/monitor/uptime_store.h"

#include "node/operations/monitor/uptime_record.h"
#include "store/command.pb-c.h"

#define UPTIME_ATTRIBUTE_PREFIX "uptime."

enum { CHANGES_MAX = 200, COMMAND_BYTES = 128 * 1024, NAME_SIZE = 32 };

static int64_t hour_of(struct slice name)
{
    uint64_t hour;
    return slice_u64(slice_from(name, strlen(UPTIME_ATTRIBUTE_PREFIX)), UINT32_MAX, &hour) ? 0 : (int64_t)hour;
}

static struct slice name_of(uint32_t hour, char name[NAME_SIZE])
{
    (void)snprintf(name, NAME_SIZE, UPTIME_ATTRIBUTE_PREFIX "%010u", hour);
    return slice_str(name);
}

struct reading {
    const struct uptime_query *query;
    struct buf *series;
    bool has_first;
};

static bool record_take(void *arg, struct slice name, struct slice value)
{
    struct reading *r = arg;
    const struct uptime_query *q = r->query;
    int64_t hour = hour_of(name);
    bool in_period = hour >= q->since_s / UPTIME_HOUR_S && hour <= q->until_s / UPTIME_HOUR_S;
    if (!r->has_first || in_period || hour >= (q->now_s - q->delay_s - 1) / UPTIME_HOUR_S)
        uptime_series_append(r->series, (uint32_t)hour, value);
    r->has_first = r->has_first || uptime_record_has_measurement(value);
    return true;
}

void uptime_store_read(struct store_view *v, const struct uptime_query *q, struct buf *series)
{
    struct reading r = {.query = q, .series = series};
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(UPTIME_ATTRIBUTE_PREFIX), (struct slice){0}, record_take,
                         &r);
}

void uptime_store_read_span(struct store_view *v, int64_t since_s, int64_t until_s, struct buf *series)
{
    char name[NAME_SIZE];
    struct slice record;
    for (uint32_t hour = (uint32_t)(since_s / UPTIME_HOUR_S); hour <= until_s / UPTIME_HOUR_S; hour++)
        if (store_attribute_get(v, owner_cluster(), name_of(hour, name), &record) == 0)
            uptime_series_append(series, hour, record);
}

struct passes {
    unsigned internal, public;
    struct uptime_record record;
};

static bool passes_take(void *arg, struct slice name, struct slice value)
{
    struct passes *p = arg;
    (void)name;
    uptime_record_read(value, &p->record);
    for (const struct uptime_run *run = p->record.runs; run < p->record.runs + p->record.run_n; run++) {
        p->internal |= uptime_protocols_in(run->states, UPTIME_UP_INTERNAL, UPTIME_UP_INTERNAL);
        p->public |= uptime_protocols_in(run->states, UPTIME_UP, UPTIME_UP);
    }
    return p->public != (1U << UPTIME_FIRST_PROTOCOLS) - 1;
}

void uptime_store_passes(struct store_view *v, unsigned *internal_r, unsigned *public_r)
{
    struct passes *p = mem_zalloc(sizeof *p);
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(UPTIME_ATTRIBUTE_PREFIX), (struct slice){0}, passes_take, p);
    *internal_r = p->internal;
    *public_r = p->public;
    mem_free(p);
}

struct slice uptime_store_merge(struct store_view *v, struct slice series, struct arena *a, Merlion__AttributesSet *set)
{
    struct slice rest = series;
    struct slice record;
    uint32_t hour;
    for (size_t bytes = 0;
         bytes < COMMAND_BYTES && set->n_changes < CHANGES_MAX && uptime_series_next(&rest, &hour, &record);) {
        char name[NAME_SIZE];
        struct slice stored;
        struct buf merged = {0};
        (void)store_attribute_get(v, owner_cluster(), name_of(hour, name), &stored);
        uptime_record_merge(stored, record, &merged);
        if (!slice_eq(stored, buf_slice(&merged)))
            attribute_change_expect(
                a, attributes_command_add(a, set, owner_cluster(), slice_str(name), buf_slice(&merged)), stored);
        bytes += stored.n + buf_len(&merged);
        buf_close(&merged);
    }
    return slice_first(series, series.n - rest.n);
}

struct pruning {
    int64_t oldest_hour;
    struct arena *arena;
    Merlion__AttributesSet *set;
    bool has_first;
};

static bool record_prune(void *arg, struct slice name, struct slice value)
{
    struct pruning *p = arg;
    if (hour_of(name) >= p->oldest_hour)
        return false;
    if (!p->has_first && uptime_record_has_measurement(value))
        p->has_first = true;
    else
        attributes_command_add(p->arena, p->set, owner_cluster(), name, (struct slice){0});
    return p->set->n_changes < CHANGES_MAX;
}

void uptime_store_prune(struct store_view *v, int64_t now_s, struct arena *a, Merlion__AttributesSet *set)
{
    struct pruning p = {.oldest_hour = now_s / UPTIME_HOUR_S - (int64_t)UPTIME_KEEP_DAYS * 24, .arena = a, .set = set};
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(UPTIME_ATTRIBUTE_PREFIX), (struct slice){0}, record_prune,
                         &p);
}

int64_t uptime_target_get(struct store_view *v)
{
    int64_t target = 0;
    if (!uptime_target_read(setting_value(v, SETTING_UPTIME_TARGET), &target))
        uptime_target_read(setting_default(SETTING_UPTIME_TARGET), &target);
    return target;
}

int uptime_target_check(struct store_view *, const char *name, struct slice value, struct err_detail *e)
{
    int64_t target;
    if (!uptime_target_read(value, &target))
        return err_set(e, ERR_INVALID,
                       "%s: expected a percentage above 0 and up to 100 with at most three decimals, such as 99.95",
                       name);
    return 0;
}
