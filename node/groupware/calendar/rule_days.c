/* libical searches for seconds, or forever, if the parts of a rule contradict each other, and it gets several combinations wrong.
 * So it expands one value of one part at a time, which always has instances, and the results are intersected here. There are only
 * 14 kinds of year, so its answers are kept. */
#include "node/groupware/calendar/rule_days.h"

#include "base/civil.h"
#include "base/err.h"

#include <libical/ical.h>
#include <stdio.h>
#include <stdlib.h>

enum { YEAR_KINDS = 14, RSCALE_STEPS = 500 };
enum question { WEEKDAY_OF_MONTH, WEEKDAY_OF_YEAR, DAY_OF_MONTH, DAY_OF_YEAR, QUESTIONS };

static int64_t new_year(int year)
{
    return civil_day_of_date((struct civil_date){year, 1, 1});
}

static int year_kind(int year)
{
    return 2 * weekday_of(new_year(year)) + civil_month_length(year, 2) - 28;
}

static void days_add(struct year_days *days, int64_t first, int64_t n)
{
    for (int64_t day = i64_max(first, 0); day < first + n && day < 366; day++)
        days->bits[day / 64] |= UINT64_C(1) << day % 64;
}

static struct icalrecurrencetype question_rule(enum question q, int value)
{
    static const char *const prefixes[QUESTIONS] = {"MONTHLY;BYDAY", "YEARLY;BYDAY", "MONTHLY;BYMONTHDAY",
                                                    "YEARLY;BYYEARDAY"};
    char text[64];
    int number = q < DAY_OF_MONTH ? (int)ical_floor_div(value, 7) : value;
    (void)snprintf(text, sizeof text, "FREQ=%s=%.0d%s", prefixes[q], number,
                   q < DAY_OF_MONTH ? ical_weekdays[value - 7 * number] : "");
    return icalrecurrencetype_from_string(text);
}

static const struct year_days *answer(enum question q, int value, int kind)
{
    static struct year_days *answers[QUESTIONS][2 * ICAL_PART_VALUE_LIMIT][YEAR_KINDS];
    struct year_days **days = &answers[q][ICAL_PART_VALUE_LIMIT + value][kind];
    if (*days)
        return *days;
    *days = mem_zalloc(sizeof **days);
    if (q == WEEKDAY_OF_MONTH && llabs(ical_floor_div(value, 7)) > 5)
        return *days;
    struct icaltimetype start = {.year = 2000, .month = 1, .day = 1, .is_date = 1}, t;
    while (year_kind(start.year) != kind)
        start.year++;
    icalrecur_iterator *it = icalrecur_iterator_new(question_rule(q, value), start);
    ENSURE(it);
    while ((t = icalrecur_iterator_next(it)).year == start.year)
        days_add(*days, icaltime_day_of_year(t) - 1, 1);
    icalrecur_iterator_free(it);
    return *days;
}

/* Week 1 contains 4 January, so the weeks of the neighboring years reach into this one. libical misplaces them. */
static void week_add(struct year_days *days, int number, int week_start, int year)
{
    for (int y = year - 1; y <= year + 1; y++) {
        int64_t first = week_of_day(new_year(y) + 3, week_start), end = week_of_day(new_year(y + 1) + 3, week_start);
        int64_t week = number > 0 ? first + number - 1 : end + number;
        if (week >= first && week < end)
            days_add(days, week_first_day(week, week_start) - new_year(year), 7);
    }
}

static const struct year_days *value_days(const struct ical_rule *rule, enum ical_part part, int value, int kind)
{
    if (part != BYDAY)
        return answer(part == BYMONTHDAY ? DAY_OF_MONTH : DAY_OF_YEAR, value, kind);
    if (rule->frequency < FREQ_MONTHLY) /* an ordinal has no meaning here */
        return answer(WEEKDAY_OF_YEAR, (value % 7 + 7) % 7, kind);
    return answer(rule->frequency == FREQ_MONTHLY || rule->by[BYMONTH].n ? WEEKDAY_OF_MONTH : WEEKDAY_OF_YEAR, value,
                  kind);
}

static void value_add(struct year_days *days, const struct ical_rule *rule, enum ical_part part, int value, int year)
{
    if (part == BYWEEKNO) {
        week_add(days, value, rule->week_start, year);
    } else if (part == BYMONTH) {
        days_add(days, civil_day_of_date((struct civil_date){year, value, 1}) - new_year(year),
                 civil_month_length(year, value));
    } else {
        const struct year_days *more = value_days(rule, part, value, year_kind(year));
        for (int i = 0; i < YEAR_WORDS; i++)
            days->bits[i] |= more->bits[i];
    }
}

struct year_days rule_days(const struct ical_rule *rule, int year, int64_t *budget)
{
    struct year_days days;
    memset(&days, 0xff, sizeof days);
    days.bits[YEAR_WORDS - 1] = (UINT64_C(1) << (new_year(year + 1) - new_year(year)) % 64) - 1;
    for (enum ical_part part = BYDAY; part <= BYMONTH; part++) {
        struct year_days allowed = {{0}};
        for (int i = 0; i < rule->by[part].n; i++)
            value_add(&allowed, rule, part, rule->by[part].v[i], year);
        for (int i = 0; i < YEAR_WORDS && rule->by[part].n > 0; i++)
            days.bits[i] &= allowed.bits[i];
        *budget -= 1 + rule->by[part].n;
    }
    return days;
}

bool rule_rscale_expand(const struct recurrence *r)
{
    char start[ICAL_TIME_TEXT_SIZE], *text = mem_strndup(r->rule->text);
    struct icalrecurrencetype rule = icalrecurrencetype_from_string(text);
    ical_time_text(r->start.s, r->start.form == ICAL_FORM_DATE ? ICAL_FORM_DATE : ICAL_FORM_LOCAL, start);
    rule.until = icaltime_null_time();
    icalrecur_iterator *it = icalrecur_iterator_new(rule, icaltime_from_string(start));
    bool more = true;
    if (!it)
        *r->budget = -1;
    while (more && (*r->budget -= RSCALE_STEPS) >= 0) {
        struct icaltimetype t = icalrecur_iterator_next(it);
        int second = t.is_date ? 0 : 3600 * t.hour + 60 * t.minute + t.second;
        int64_t local = civil_day_of_date((struct civil_date){t.year, t.month, t.day}) * ICAL_DAY_S + second;
        if (icaltime_is_null_time(t) || local > r->to)
            break;
        more = local < i64_max(r->from, r->start.s + r->start_is_first) || r->visit(r->arg, local);
    }
    if (it)
        icalrecur_iterator_free(it);
    free(rule.rscale);
    mem_free(text);
    return more && *r->budget >= 0;
}
