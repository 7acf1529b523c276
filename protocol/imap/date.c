/* date and date-time of RFC 9051 section 9, and INTERNALDATE as it is sent. */
#include "base/civil.h"
#include "protocol/imap/text.h"

static const char months[] = "JanFebMarAprMayJunJulAugSepOctNovDec";

static bool digits(struct imap_args *a, unsigned n, int64_t *v_r)
{
    *v_r = 0;
    for (; n > 0; n--) {
        int c = imap_args_peek(a);
        if (c < '0' || c > '9')
            return imap_args_fail(a, "Malformed date");
        *v_r = *v_r * 10 + (c - '0');
        a->at++;
    }
    return true;
}

/* date-month "-" date-year, after the day and its "-". */
static bool month_year(struct imap_args *a, int64_t day, int32_t *day_r)
{
    int64_t month = 0, year = 0;
    if (a->error == NULL && a->in.n - a->at >= 3)
        for (int64_t i = 0; i < 12; i++)
            if (slice_ieq(slice_make(a->in.p + a->at, 3), slice_make(months + 3 * i, 3)))
                month = i + 1;
    if (month == 0)
        return imap_args_fail(a, "Malformed date");
    a->at += 3;
    if (!imap_args_char(a, '-') || !digits(a, 4, &year))
        return false;
    if (day < 1 || day > civil_month_length((int)year, (int)month))
        return imap_args_fail(a, "Invalid day of month");
    *day_r = (int32_t)civil_day_of_date((struct civil_date){(int)year, (int)month, (int)day});
    return true;
}

bool imap_args_date(struct imap_args *a, int32_t *day_r)
{
    bool quoted = imap_args_try(a, '"');
    uint64_t day = 0;
    *day_r = 0;
    return imap_args_number(a, 31, &day) && imap_args_char(a, '-') && month_year(a, (int64_t)day, day_r) &&
           (!quoted || imap_args_char(a, '"'));
}

/* date-time = DQUOTE date-day-fixed "-" date-month "-" date-year SP time SP zone DQUOTE */
bool imap_args_date_time(struct imap_args *a, int64_t *ms_r)
{
    int64_t day = 0, h, m, s, zone;
    int32_t days = 0;
    *ms_r = 0;
    if (!imap_args_char(a, '"'))
        return false;
    imap_args_try(a, ' '); /* clients also leave a day of one digit unpadded */
    unsigned day_n = slice_find(slice_first(slice_from(a->in, a->at), 2), '-') == 1 ? 1 : 2;
    if (!digits(a, day_n, &day) || !imap_args_char(a, '-') || !month_year(a, day, &days))
        return false;
    if (!imap_args_space(a) || !digits(a, 2, &h) || !imap_args_char(a, ':') || !digits(a, 2, &m) ||
        !imap_args_char(a, ':') || !digits(a, 2, &s) || !imap_args_space(a))
        return false;
    bool east = imap_args_try(a, '+');
    if ((!east && !imap_args_char(a, '-')) || !digits(a, 4, &zone) || !imap_args_char(a, '"'))
        return false;
    if (h > 23 || m > 59 || s > 60 || zone % 100 > 59 || zone > 2359)
        return imap_args_fail(a, "Invalid time or time zone");
    int64_t offset = (zone / 100 * 60 + zone % 100) * 60;
    *ms_r = ((int64_t)days * 86400 + h * 3600 + m * 60 + s + (east ? -offset : offset)) * 1000;
    return true;
}

int32_t imap_day_of_ms(int64_t ms)
{
    int64_t day = ms / 86400000;
    return (int32_t)(ms % 86400000 < 0 ? day - 1 : day);
}

void imap_write_date_time(struct buf *out, int64_t ms)
{
    int64_t day = imap_day_of_ms(ms), s = (ms - day * 86400000) / 1000;
    const struct civil_date date = civil_date_of_day(day);
    buf_printf(out, "\"%2d-%.3s-%04d %02d:%02d:%02d +0000\"", date.day, &months[3 * (size_t)(date.month - 1)],
               date.year, (int)(s / 3600), (int)(s / 60 % 60), (int)(s % 60));
}
