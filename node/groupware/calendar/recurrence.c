/* A rule divides time into periods of its frequency, and uses every INTERVAL-th. The candidates of a period are its selected days
 * times the hours, minutes and seconds. They are addressed by index, which serves both BYSETPOS and skipping ahead. */
#include "node/groupware/calendar/recurrence.h"

#include "base/civil.h"
#include "node/groupware/calendar/rule_days.h"

static const int64_t unit_s[] = {1, 60, 3600, ICAL_DAY_S}; /* by frequency */

struct expansion {
    const struct recurrence *r;
    struct ical_rule rule; /* with the parts that DTSTART implies */
    int implied[ICAL_PARTS];
    int64_t first, last; /* no instance is outside these */
    int64_t left;        /* of COUNT */
    bool is_stopped;

    int64_t year_start, year_end; /* days */
    struct year_days days;
    int64_t bases[366]; /* of this period: the starts of its selected days, or its own start if it is shorter */
};

static int clock_field(int64_t t, int part)
{
    return (int)((t - ical_floor_div(t, unit_s[part + 1]) * unit_s[part + 1]) / unit_s[part]);
}

static void imply(struct expansion *x, int part, int value)
{
    x->implied[part] = value;
    if (x->rule.by[part].n == 0)
        x->rule.by[part] = (struct ical_values){&x->implied[part], 1};
}

static void rule_complete(struct expansion *x, struct ical_time start)
{
    struct ical_rule *rule = &x->rule;
    int64_t day = ical_floor_div(start.s, ICAL_DAY_S);
    for (int part = BYSECOND; part <= BYHOUR; part++) {
        if (start.form == ICAL_FORM_DATE)
            rule->by[part].n = 0;
        if (start.form == ICAL_FORM_DATE || part < (int)rule->frequency)
            imply(x, part, clock_field(start.s, part));
    }
    if (rule->frequency < FREQ_WEEKLY || rule->by[BYDAY].n || rule->by[BYMONTHDAY].n || rule->by[BYYEARDAY].n)
        return;
    if (rule->frequency == FREQ_WEEKLY || rule->by[BYWEEKNO].n) {
        imply(x, BYDAY, weekday_of(day));
        return;
    }
    imply(x, BYMONTHDAY, civil_date_of_day(day).day);
    if (rule->frequency == FREQ_YEARLY)
        imply(x, BYMONTH, civil_date_of_day(day).month);
}

/* ---- periods ---- */

static int64_t period_of(const struct ical_rule *rule, int64_t t)
{
    if (rule->frequency <= FREQ_DAILY)
        return ical_floor_div(t, unit_s[rule->frequency]);
    if (rule->frequency == FREQ_WEEKLY)
        return week_of_day(ical_floor_div(t, ICAL_DAY_S), rule->week_start);
    struct civil_date date = civil_date_of_day(ical_floor_div(t, ICAL_DAY_S));
    return rule->frequency == FREQ_YEARLY ? date.year : 12 * date.year + date.month - 1;
}

static int64_t period_start(const struct ical_rule *rule, int64_t period)
{
    if (rule->frequency <= FREQ_DAILY)
        return period * unit_s[rule->frequency];
    if (rule->frequency == FREQ_WEEKLY)
        return week_first_day(period, rule->week_start) * ICAL_DAY_S;
    int month = (int)(rule->frequency == FREQ_YEARLY ? 12 * period : period);
    return civil_day_of_date((struct civil_date){month / 12, month % 12 + 1, 1}) * ICAL_DAY_S;
}

/* The first time from t on that is in a selected day; at least `end` if there is none before that. */
static int64_t selected_day_find(struct expansion *x, int64_t t, int64_t end)
{
    for (int64_t day = ical_floor_div(t, ICAL_DAY_S); day * ICAL_DAY_S < end && --*x->r->budget >= 0;) {
        if (day < x->year_start || day >= x->year_end) {
            int year = civil_date_of_day(day).year;
            x->year_start = civil_day_of_date((struct civil_date){year, 1, 1});
            x->year_end = civil_day_of_date((struct civil_date){year + 1, 1, 1});
            x->days = rule_days(&x->rule, year, x->r->budget);
        }
        int64_t bit = day - x->year_start;
        uint64_t rest = x->days.bits[bit / 64] >> bit % 64;
        if (rest)
            return i64_max(t, (day + __builtin_ctzll(rest)) * ICAL_DAY_S);
        day = i64_min(day + 64 - bit % 64, x->year_end);
    }
    return end;
}

/* Returns t if the clock parts that limit this frequency allow it, and otherwise a later time to try. */
static int64_t allowed_time_find(const struct ical_rule *rule, int64_t t)
{
    for (int part = BYHOUR; part >= (int)rule->frequency; part--) {
        struct ical_values allowed = rule->by[part];
        int now = clock_field(t, part), i = 0;
        while (i < allowed.n && allowed.v[i] < now)
            i++;
        if (allowed.n > 0 && i == allowed.n)
            return (ical_floor_div(t, unit_s[part + 1]) + 1) * unit_s[part + 1];
        if (allowed.n > 0 && allowed.v[i] > now)
            return (ical_floor_div(t, unit_s[part]) + allowed.v[i] - now) * unit_s[part];
    }
    return t;
}

/* ---- the candidates of a period ---- */

static int64_t candidate(const struct expansion *x, int64_t index)
{
    int64_t offset = 0;
    for (int part = BYSECOND; part <= BYHOUR && part < (int)x->rule.frequency; part++) {
        offset += x->rule.by[part].v[index % x->rule.by[part].n] * unit_s[part];
        index /= x->rule.by[part].n;
    }
    return x->bases[index] + offset;
}

static int64_t candidates_before(const struct expansion *x, int64_t n, int64_t t)
{
    int64_t low = 0;
    while (low < n) {
        int64_t middle = (low + n) / 2;
        if (candidate(x, middle) < t)
            low = middle + 1;
        else
            n = middle;
    }
    return low;
}

static bool goes_on(const struct expansion *x)
{
    return !x->is_stopped && x->left > 0 && --*x->r->budget >= 0;
}

static void instance_visit(struct expansion *x, int64_t t)
{
    if (t < x->first)
        return;
    x->left = t > x->last ? 0 : x->left - 1;
    x->is_stopped = t >= x->r->from && t <= x->last && !x->r->visit(x->r->arg, t);
}

/* Merges the positions that count from the end, which sort first, with the others. */
static void positions_visit(struct expansion *x, int64_t n)
{
    struct ical_values positions = x->rule.by[BYSETPOS];
    int negative_n = 0;
    while (negative_n < positions.n && positions.v[negative_n] < 0)
        negative_n++;
    for (int back = 0, front = negative_n; goes_on(x);) {
        int64_t from_end = back < negative_n ? n + positions.v[back] : n;
        int64_t from_start = front < positions.n ? positions.v[front] - 1 : n;
        int64_t index = i64_min(from_end, from_start);
        if (index >= n)
            return;
        back += from_end == index;
        front += from_start == index;
        if (index >= 0)
            instance_visit(x, candidate(x, index));
    }
}

static void period_visit(struct expansion *x, int64_t base, int64_t end)
{
    int64_t n = 0;
    for (; base < end; base = selected_day_find(x, base + ICAL_DAY_S, end))
        x->bases[n++] = base;
    for (int part = BYSECOND; part <= BYHOUR && part < (int)x->rule.frequency; part++)
        n *= x->rule.by[part].n;
    if (x->rule.by[BYSETPOS].n > 0) {
        positions_visit(x, n);
        return;
    }
    int64_t index = candidates_before(x, n, i64_max(x->first, x->r->from));
    x->left -= index - candidates_before(x, index, x->first);
    for (; index < n && goes_on(x); index++)
        instance_visit(x, candidate(x, index));
}

bool recurrence_expand(const struct recurrence *r)
{
    if (r->rule->uses_rscale)
        return rule_rscale_expand(r);
    struct expansion x = {
        .r = r, .rule = *r->rule, .first = r->start.s + r->start_is_first, .last = i64_min(r->to, ICAL_YEAR_10000 - 1)};
    const struct ical_rule *rule = &x.rule;
    x.left = rule->count ? rule->count - r->start_is_first : INT64_MAX;
    rule_complete(&x, r->start);
    int64_t origin = period_of(rule, r->start.s), last_period = period_of(rule, x.last);
    for (int64_t t = rule->count ? r->start.s : i64_max(r->start.s, r->from); t <= x.last && goes_on(&x);) {
        int64_t period = origin + (period_of(rule, t) - origin + rule->interval - 1) / rule->interval * rule->interval;
        if (period > last_period)
            break;
        int64_t end = period_start(rule, period + 1);
        t = allowed_time_find(rule, selected_day_find(&x, period_start(rule, period), i64_max(end, x.last + 1)));
        if (t < end)
            period_visit(&x, t, end);
        t = i64_max(t, end);
    }
    return !x.is_stopped && *r->budget >= 0;
}
