#include "node/transport/outbound/queue/plan/settings.h"

#include "base/log.h"
#include "node/core/settings/pools.h"

/* One setting: understands its text into s. */
struct setting {
    enum setting_id id;
    int (*take)(struct slice value, struct queue_settings *s, struct err_detail *e);
};

static int schedule_take(struct slice v, struct queue_settings *s, struct err_detail *e)
{
    struct queue_schedule t = {0};
    if (queue_schedule_parse(v, &t))
        return err_set(e, ERR_INVALID,
                       "queue.schedule: expected at most %d durations of one second or more, such as \"5m 10m 1h\"",
                       QUEUE_SCHEDULE_MAX);
    s->schedule.n = t.n;
    memcpy(s->schedule.waits_ms, t.waits_ms, sizeof t.waits_ms);
    return 0;
}

static int lifetime_take(struct slice v, struct queue_settings *s, struct err_detail *e)
{
    int64_t ms;
    if (queue_duration_parse(v, &ms) || ms < 1000)
        return err_set(e, ERR_INVALID, "queue.lifetime: expected a duration from 1s to 365d, such as \"5d\"");
    s->schedule.lifetime_ms = ms;
    return 0;
}

static int notice_take(struct slice v, struct queue_settings *s, struct err_detail *e)
{
    int64_t ms;
    if (queue_duration_parse(v, &ms))
        return err_set(e, ERR_INVALID,
                       "queue.notice_after: expected a duration such as \"4h\", or 0 for no delay warning");
    s->schedule.notice_after_ms = ms;
    return 0;
}

static int rotate_take(struct slice v, struct queue_settings *s, struct err_detail *e)
{
    uint64_t days;
    if (slice_u64(v, 3650, &days))
        return err_set(
            e, ERR_INVALID,
            "queue.rotate: expected a number of days up to 3650, such as 180, or 0 for no automatic rotation");
    s->rotate_days = (unsigned)days;
    return 0;
}

static int destination_take(struct slice v, struct queue_settings *s, struct err_detail *e)
{
    uint64_t n;
    if (slice_u64(v, 1000000, &n))
        return err_set(
            e, ERR_INVALID,
            "queue.destination_max: expected a number up to 1000000, or 0 for half of each node's [queue] deliveries");
    s->destination_max = (unsigned)n;
    return 0;
}

static int private_take(struct slice v, struct queue_settings *s, struct err_detail *e)
{
    bool yes = slice_eq(v, SLICE_LITERAL("yes"));
    if (!yes && !slice_eq(v, SLICE_LITERAL("no")))
        return err_set(e, ERR_INVALID, "queue.private: expected yes or no");
    s->private_hosts = yes;
    return 0;
}

static int reports_take(struct slice v, struct queue_settings *s, struct err_detail *e)
{
    bool no = slice_eq(v, SLICE_LITERAL("no"));
    if (!no && !slice_eq(v, SLICE_LITERAL("yes")))
        return err_set(e, ERR_INVALID, "queue.reports: expected yes or no");
    s->reports = !no;
    return 0;
}

static int warmup_take(struct slice v, struct queue_settings *s, struct err_detail *e)
{
    struct warmups w;
    int r = warmups_parse(v, &w, e);
    if (r == 0)
        s->warmups = w;
    return r;
}

/* The three tables are one value; here each is looked at alone. */
static int table_check(struct slice routes, struct slice hosts, struct err_detail *e)
{
    AUTO_ROUTES r = nullptr;
    return routes_new(routes, (struct slice){0}, hosts, &r, e);
}

static int routes_take(struct slice v, struct queue_settings *s, struct err_detail *e)
{
    (void)s;
    return table_check(v, (struct slice){0}, e);
}

static int hosts_take(struct slice v, struct queue_settings *s, struct err_detail *e)
{
    (void)s;
    return table_check((struct slice){0}, v, e);
}

enum { ROUTES_AT = 0, HOSTS_AT };
static const struct setting settings[] = {
    {SETTING_QUEUE_ROUTES, routes_take},       {SETTING_QUEUE_HOSTS, hosts_take},
    {SETTING_QUEUE_SCHEDULE, schedule_take},   {SETTING_QUEUE_LIFETIME, lifetime_take},
    {SETTING_QUEUE_NOTICE_AFTER, notice_take}, {SETTING_QUEUE_DESTINATION_MAX, destination_take},
    {SETTING_QUEUE_PRIVATE, private_take},     {SETTING_QUEUE_REPORTS, reports_take},
    {SETTING_QUEUE_WARMUP, warmup_take},       {SETTING_QUEUE_ROTATE, rotate_take},
};
enum { SETTINGS_N = sizeof settings / sizeof settings[0] };

int queue_setting_check(struct slice name, struct slice value, struct err_detail *e)
{
    for (unsigned i = 0; i < SETTINGS_N; i++)
        if (slice_eq(name, slice_str(setting_name(settings[i].id))))
            return settings[i].take(value.n ? value : setting_default(settings[i].id), &(struct queue_settings){0}, e);
    return ERR_NOTFOUND;
}

void queue_settings_init(struct queue_settings *s)
{
    struct err_detail e;
    *s = (struct queue_settings){0};
    for (unsigned i = HOSTS_AT + 1; i < SETTINGS_N; i++)
        ENSURE(settings[i].take(setting_default(settings[i].id), s, &e) == 0);
    ENSURE(routes_new(setting_default(SETTING_QUEUE_ROUTES), setting_default(SETTING_QUEUE_POOLS),
                      setting_default(SETTING_QUEUE_HOSTS), &s->routes, &e) == 0);
}

void queue_settings_close(struct queue_settings *s)
{
    routes_free(&s->routes);
    buf_close(&s->seen);
}

static void refused(const struct err_detail *e)
{
    log_event(LOG_ERROR, "a setting of the queue is not used", LOG_S("why", e->text));
}

bool queue_settings_load(struct queue_settings *s, struct store_view *v)
{
    struct slice values[SETTINGS_N] = {{0}};
    struct buf texts = {0};
    for (unsigned i = 0; i < SETTINGS_N; i++) {
        values[i] = setting_value(v, settings[i].id);
        buf_put_bytes(&texts, values[i]);
    }
    buf_put_bytes(&texts, setting_value(v, SETTING_QUEUE_POOLS));
    buf_put_bytes(&texts, pools_old_sources(v));
    if (slice_eq(buf_slice(&texts), buf_slice(&s->seen))) {
        buf_close(&texts);
        return false;
    }
    buf_close(&s->seen);
    s->seen = texts;
    struct err_detail e = {{0}};
    for (unsigned i = HOSTS_AT + 1; i < SETTINGS_N; i++)
        if (settings[i].take(values[i], s, &e))
            refused(&e);
    struct routes *fresh;
    AUTO_BUF pools = {};
    pools_merge(setting_value(v, SETTING_QUEUE_POOLS), pools_old_sources(v), true, &pools);
    if (routes_new(values[ROUTES_AT], buf_slice(&pools), values[HOSTS_AT], &fresh, &e)) {
        refused(&e);
    } else {
        routes_free(&s->routes);
        s->routes = fresh;
    }
    return true;
}
