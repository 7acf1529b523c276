#include "protocol/ical/datetime.h"

#include "base/civil.h"

enum { DURATION_DAYS_MAX = 10000 * 366 };

/* Returns -1 unless there are n digits with a value up to max. */
static int digits(struct slice text, size_t at, size_t n, int max)
{
    uint64_t value;
    return at + n <= text.n && slice_u64(slice_make(text.p + at, n), (uint64_t)max, &value) == 0 ? (int)value : -1;
}

static bool take(struct slice *text, const char *prefix)
{
    bool found = slice_istarts(*text, slice_str(prefix));
    *text = slice_from(*text, found);
    return found;
}

bool ical_time_read(struct slice text, struct ical_time *time_r)
{
    text = slice_trim(text);
    struct civil_date date = {digits(text, 0, 4, 9999), digits(text, 4, 2, 12), digits(text, 6, 2, 31)};
    if (date.year < 0 || date.month < 1 || date.day < 1 || date.day > civil_month_length(date.year, date.month))
        return false;
    *time_r = (struct ical_time){civil_day_of_date(date) * ICAL_DAY_S, ICAL_FORM_DATE};
    text = slice_from(text, 8);
    if (!take(&text, "T"))
        return text.n == 0;
    int64_t hour = digits(text, 0, 2, 23), minute = digits(text, 2, 2, 59), second = digits(text, 4, 2, 60);
    text = slice_from(text, 6);
    time_r->s += 3600 * hour + 60 * minute + second;
    time_r->form = take(&text, "Z") ? ICAL_FORM_UTC : ICAL_FORM_LOCAL;
    return hour >= 0 && minute >= 0 && second >= 0 && text.n == 0;
}

static void digits_write(int64_t value, size_t n, char *out)
{
    for (; n > 0; value /= 10)
        out[--n] = (char)('0' + value % 10);
}

struct slice ical_time_text(int64_t s, enum ical_time_form form, char text_r[ICAL_TIME_TEXT_SIZE])
{
    s = i64_max(ICAL_YEAR_0, i64_min(s, ICAL_YEAR_10000 - 1));
    int64_t day = ical_floor_div(s, ICAL_DAY_S), second = s - day * ICAL_DAY_S;
    struct civil_date date = civil_date_of_day(day);
    digits_write(date.year * 10000 + date.month * 100 + date.day, 8, text_r);
    text_r[8] = 'T';
    digits_write(second / 3600 * 10000 + second / 60 % 60 * 100 + second % 60, 6, text_r + 9);
    text_r[15] = 'Z';
    text_r[form == ICAL_FORM_DATE ? 8 : form == ICAL_FORM_LOCAL ? 15 : 16] = 0;
    return slice_str(text_r);
}

/* Takes a number with that unit, if there is one. */
static int64_t unit_take(struct slice *text, const char *unit)
{
    uint64_t value;
    size_t n = slice_span(*text, ASCII_DIGITS);
    struct slice rest = slice_from(*text, n);
    if (!take(&rest, unit) || slice_u64(slice_first(*text, n), ICAL_TIME_MAX, &value))
        return 0;
    *text = rest;
    return (int64_t)value;
}

bool ical_duration_read(struct slice text, struct ical_duration *duration_r)
{
    text = slice_trim(text);
    int64_t sign = !take(&text, "+") && take(&text, "-") ? -1 : 1, s = 0;
    if (!take(&text, "P") || text.n == 0)
        return false;
    int64_t days = 7 * unit_take(&text, "W");
    days += unit_take(&text, "D");
    if (take(&text, "T")) {
        s += 3600 * unit_take(&text, "H");
        s += 60 * unit_take(&text, "M");
    }
    s += unit_take(&text, "S"); /* Android writes P3600S */
    if (text.n > 0 || days + s / ICAL_DAY_S > DURATION_DAYS_MAX)
        return false;
    *duration_r = (struct ical_duration){sign * days, sign * s};
    return true;
}

bool ical_period_read(struct slice text, struct ical_time *start_r, int64_t *end_r)
{
    struct ical_duration duration;
    struct ical_time end;
    size_t slash = slice_find(text, '/');
    if (!ical_time_read(slice_first(text, slash), start_r))
        return false;
    if (ical_duration_read(slice_from(text, slash + 1), &duration))
        end.s = start_r->s + duration.days * ICAL_DAY_S + duration.s;
    else if (!ical_time_read(slice_from(text, slash + 1), &end))
        return false;
    *end_r = end.s;
    return true;
}
