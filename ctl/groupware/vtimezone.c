/* Describes a zone of the tz database as a VTIMEZONE (RFC 5545 3.6.5). */
#include "base/civil.h"
#include "ctl/groupware/graph_convert.h"
#include "protocol/ical/datetime.h"

#include <stdio.h>
#include <stdlib.h>

/* A rule that holds until then is taken to hold for ever. */
#define HORIZON_S INT64_C(2524608000) /* 2050 */
#define WEEK_S (7 * ICAL_DAY_S)
#define YEAR_S (53 * WEEK_S)

/* Transitions on the same weekday of the same month in consecutive years. */
struct observance {
    int64_t first_s, last_s; /* UTC; last_s 0: there is none */
    int from, to;
    int low, high; /* days of the month */
    bool is_last_week;
};

static int offset_at(const struct tzif *zone, int64_t s)
{
    return (int)(tzif_to_local(zone, s) - s);
}

static struct civil_date date_of(int64_t local_s)
{
    return civil_date_of_day(ical_floor_div(local_s, ICAL_DAY_S));
}

static void offset_add(struct ical_node *c, const char *name, int offset_s)
{
    char text[24];
    snprintf(text, sizeof text, "%c%02d%02d", offset_s < 0 ? '-' : '+', abs(offset_s) / 3600, abs(offset_s) / 60 % 60);
    ical_add(c, name, slice_str(text));
}

static void observance_add(struct ical_node *parent, const struct observance *o)
{
    char text[ICAL_TIME_TEXT_SIZE];
    AUTO_BUF rule = {};
    const int64_t local_s = o->first_s + o->from;
    if (o->last_s == 0)
        return;
    struct ical_node *c = ical_add_component(parent, o->to > o->from ? "DAYLIGHT" : "STANDARD");
    ical_add(c, "DTSTART", ical_time_text(local_s, ICAL_FORM_LOCAL, text));
    offset_add(c, "TZOFFSETFROM", o->from);
    offset_add(c, "TZOFFSETTO", o->to);
    if (o->last_s == o->first_s)
        return;
    const bool is_nth = o->is_last_week || (o->low - 1) / 7 == (o->high - 1) / 7;
    buf_printf(&rule, "FREQ=YEARLY;BYMONTH=%d;BYDAY=", date_of(local_s).month);
    if (is_nth)
        buf_printf(&rule, "%d", o->is_last_week ? -1 : (o->low + 6) / 7);
    buf_append(&rule, &"THFRSASUMOTUWE"[2 * (local_s / ICAL_DAY_S % 7)], 2);
    for (int day = o->low; day <= o->high && !is_nth; day++)
        buf_printf(&rule, "%s%d", day == o->low ? ";BYMONTHDAY=" : ",", day);
    if (o->last_s < HORIZON_S - YEAR_S) /* a day later, as some readers take UNTIL for local time */
        buf_printf(&rule, ";UNTIL=%s", (const char *)ical_time_text(o->last_s + ICAL_DAY_S, ICAL_FORM_UTC, text).p);
    ical_add(c, "RRULE", buf_slice(&rule));
}

static void transition_take(struct ical_node *parent, struct observance *o, int64_t s, int from, int to)
{
    const struct civil_date date = date_of(s + from), before = date_of(o->last_s + from);
    if (o->from != from || o->to != to || (s - o->last_s) % WEEK_S || date.year != before.year + 1 ||
        date.month != before.month || date.day > o->low + 6 || date.day < o->high - 6) {
        observance_add(parent, o);
        *o = (struct observance){s, s, from, to, date.day, date.day, true};
    }
    o->last_s = s;
    o->low = date.day < o->low ? date.day : o->low;
    o->high = date.day > o->high ? date.day : o->high;
    o->is_last_week &= date.day + 7 > civil_month_length(date.year, date.month);
}

/* It always begins by 2007, so that most items define the zone alike. */
void vtimezone_add(struct ical_node *calendar, const char *name, const struct tzif *zone, int64_t from_s)
{
    const int64_t usual_s = civil_day_of_date((struct civil_date){2007, 1, 1}) * ICAL_DAY_S;
    struct observance open[2] = {0};
    struct ical_node *c = ical_add_component(calendar, "VTIMEZONE");
    ical_add_text(c, "TZID", slice_str(name));
    from_s = from_s < usual_s ? ICAL_DAY_S : usual_s;
    int offset = offset_at(zone, from_s);
    observance_add(c, &(struct observance){.first_s = from_s, .last_s = from_s, .from = offset, .to = offset});
    for (int64_t s = from_s; s < HORIZON_S; s += WEEK_S) {
        if (offset_at(zone, s) == offset)
            continue;
        for (int64_t step = 1 << 19; step; step /= 2)
            s -= offset_at(zone, s - step) == offset ? 0 : step;
        const int next = offset_at(zone, s);
        transition_take(c, &open[next > offset], s, offset, next);
        offset = next;
    }
    observance_add(c, &open[0]);
    observance_add(c, &open[1]);
}
