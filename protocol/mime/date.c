#include "protocol/mime/date.h"

#include "base/civil.h"
#include "base/split.h"
#include "protocol/mime/quote.h"

#include <ctype.h>
#include <stdlib.h>
#include <time.h>

/* date-time = [ day-of-week "," ] day month year hour ":" minute [ ":" second ] zone, with comments and blanks between.
 * The value is cut into words first, and each is recognized by its form, so that commas and order matter little. */
enum { WORDS_MAX = 10 };

struct words {
    struct slice w[WORDS_MAX];
    size_t n;
};

static bool is_break(uint8_t c)
{
    return c <= ' ' || c == ',' || c == '(' || c == ')';
}

static void words_cut(struct slice s, struct words *words)
{
    for (size_t at = 0; at < s.n && words->n < WORDS_MAX;) {
        if (s.p[at] == '(') {
            at = comment_end(s, at);
        } else if (is_break(s.p[at])) {
            at++;
        } else {
            size_t from = at;
            while (at < s.n && !is_break(s.p[at]))
                at++;
            words->w[words->n++] = slice_make(s.p + from, at - from);
        }
    }
}

static unsigned month_of(struct slice w)
{
    static const char names[] = "janfebmaraprmayjunjulaugsepoctnovdec";
    for (unsigned i = 0; w.n >= 3 && i < 12; i++)
        if ((w.p[0] | 0x20) == names[(size_t)i * 3] &&
            slice_ieq(slice_first(w, 3), slice_make(names + (size_t)i * 3, 3)))
            return i + 1;
    return 0;
}

static bool number_of(struct slice w, unsigned max, unsigned *out_r)
{
    uint64_t v;
    if (w.n == 0 || w.n > 9 || slice_u64(w, max, &v))
        return false;
    *out_r = (unsigned)v;
    return true;
}

/* RFC 5322 4.3: two digits below 50 are 20xx, others and three digits count from 1900. */
static bool year_of(struct slice w, int32_t *year_r)
{
    unsigned v;
    if (!number_of(w, 9999, &v))
        return false;
    *year_r = (int32_t)(w.n <= 2 && v < 50 ? v + 2000 : w.n <= 3 ? v + 1900 : v);
    return true;
}

/* Removes the leading digits from w and returns them. */
static struct slice digits_take(struct slice *w)
{
    return slice_take(w, slice_span(*w, ASCII_DIGITS));
}

/* Removes the first character from w if it is one of `set`. */
static bool separator_take(struct slice *w, const char *set)
{
    bool found = w->n > 0 && w->p[0] != 0 && strchr(set, w->p[0]);
    *w = slice_from(*w, found);
    return found;
}

/* "+hhmm", "+hh:mm" or "+h", possibly after "GMT" or "UTC"; seconds east of UTC. */
static bool offset_of(struct slice w, int32_t *seconds_r)
{
    unsigned hours, minutes = 0;
    if (slice_istarts(w, SLICE_LITERAL("GMT")) || slice_istarts(w, SLICE_LITERAL("UTC")))
        w = slice_from(w, 3);
    bool west = separator_take(&w, "-");
    if (!west && !separator_take(&w, "+"))
        return false;
    struct slice digits = digits_take(&w);
    if (digits.n > 4 || !number_of(digits, 9999, &hours))
        return false;
    if (digits.n > 2) {
        minutes = hours % 100;
        hours /= 100;
    } else if (separator_take(&w, ":") && !number_of(w, 59, &minutes)) {
        return false;
    }
    *seconds_r = (west ? -1 : 1) * (int32_t)(hours * 3600 + minutes * 60);
    return true;
}

/* Names with several meanings (IST, BST) and single letters (used with both signs) say nothing (RFC 5322 4.3). */
static bool zone_name_of(struct slice w, int32_t *seconds_r)
{
    static const struct {
        const char *name;
        int32_t hours;
    } zones[] = {{"EST", -5}, {"EDT", -4},  {"CST", -6},  {"CDT", -5},  {"MST", -7},  {"MDT", -6},  {"PST", -8},
                 {"PDT", -7}, {"WEST", 1},  {"CET", 1},   {"CEST", 2},  {"MET", 1},   {"MEST", 2},  {"EET", 2},
                 {"EEST", 3}, {"MSK", 3},   {"HKT", 8},   {"SGT", 8},   {"JST", 9},   {"KST", 9},   {"SAST", 2},
                 {"AWST", 8}, {"AEST", 10}, {"AEDT", 11}, {"NZST", 12}, {"NZDT", 13}, {"AKST", -9}, {"AKDT", -8}};
    for (size_t i = 0; w.n > 0 && w.p[0] >= 'A' && i < sizeof(zones) / sizeof(zones[0]); i++) {
        if (slice_ieq(w, slice_str(zones[i].name))) {
            *seconds_r = zones[i].hours * 3600;
            return true;
        }
    }
    return false;
}

/* What the words have said so far. */
struct fields {
    struct slice day, year;
    unsigned month;
    unsigned clock[3]; /* hour, minute, second */
    int32_t zone;
    bool has_time, has_offset;
};

static bool date_complete(const struct fields *f)
{
    return f->day.n > 0 && f->month != 0 && f->year.n > 0;
}

/* AM, PM or a zone. A numeric offset overrides a name, and other words are ignored. */
static void suffix_read(struct fields *f, struct slice w)
{
    if (slice_ieq(w, SLICE_LITERAL("PM")) && f->clock[0] < 12)
        f->clock[0] += 12;
    else if (slice_ieq(w, SLICE_LITERAL("AM")) && f->clock[0] == 12)
        f->clock[0] = 0;
    else if (!f->has_offset && !zone_name_of(w, &f->zone))
        f->has_offset = offset_of(w, &f->zone);
}

/* hour ":" minute [ ":" second [ "." fraction ] ], also with dots for the colons, and with a suffix attached. */
static bool time_read(struct fields *f, struct slice w)
{
    static const unsigned max[3] = {23, 59, 60};
    size_t n = 0;
    do {
        struct slice digits = digits_take(&w);
        if (digits.n > 2 || !number_of(digits, max[n], &f->clock[n]))
            return false;
    } while (++n < 3 && separator_take(&w, ":."));
    if (separator_take(&w, "."))
        digits_take(&w);
    f->has_time = true;
    suffix_read(f, w);
    return n > 1;
}

/* A date in one word: "2024-03-05", "2024/03/05", "5-Mar-2024" or "05.03.2024", possibly with "T" and the time. */
static bool joined_date_read(struct fields *f, struct slice first, struct slice w)
{
    uint8_t separator = w.p[0];
    w = slice_from(w, 1);
    struct slice month = split_next(&w, separator);
    struct slice last = digits_take(&w);
    bool year_first = first.n == 4, day_first = separator == '.' && last.n == 4;
    f->day = year_first ? last : first;
    f->year = year_first ? first : last;
    f->month = month_of(month);
    if (f->month == 0 && (!(year_first || day_first) || !number_of(month, 12, &f->month)))
        return false;
    return date_complete(f) && (w.n == 0 || (separator_take(&w, "T") && time_read(f, w)));
}

static bool word_read(struct fields *f, struct slice w)
{
    struct slice rest = w, digits = digits_take(&rest);
    if (digits.n == 0) {
        unsigned month = date_complete(f) ? 0 : month_of(w);
        if (month != 0)
            f->month = month; /* the last one: "mar" is also a day of the week in French and Spanish */
        else if (f->has_time)
            suffix_read(f, w);
        return true;
    }
    bool compound = rest.n > 1 && rest.p[0] != 0 && strchr(":.-/", rest.p[0]);
    if (date_complete(f))
        return f->has_time || !compound || time_read(f, w);
    if (compound)
        return rest.p[0] == ':' ? time_read(f, w) : joined_date_read(f, digits, rest);
    if (digits.n <= 2 && f->day.n == 0)
        f->day = digits; /* also "5." and "5th" */
    else
        f->year = digits;
    return true;
}

static unsigned two_digits(const uint8_t *p)
{
    return (unsigned)(p[0] - '0') * 10 + (unsigned)(p[1] - '0');
}

/* The form that nearly all mail has, which SORT reads for every message. False: f is unchanged. */
static bool usual_read(struct fields *f, struct slice s)
{
    static const char form[] = "aaa, 00 aaa 0000 00:00:00 +0000";
    const uint8_t *p = s.p;
    bool fits = s.n == sizeof form - 1;
    for (size_t i = 0; fits && i < s.n; i++)
        fits = form[i] == '0'   ? isdigit(p[i])
               : form[i] == 'a' ? (uint8_t)((p[i] | 0x20) - 'a') < 26
                                : p[i] == form[i] || (form[i] == '+' && p[i] == '-');
    unsigned month = fits ? month_of(slice_make(p + 8, 3)) : 0;
    if (month == 0 || two_digits(p + 17) > 23 || two_digits(p + 20) > 59 || two_digits(p + 23) > 60)
        return false;
    int32_t zone = (int32_t)(two_digits(p + 27) * 3600 + two_digits(p + 29) * 60);
    *f = (struct fields){.day = slice_make(p + 5, 2),
                         .year = slice_make(p + 12, 4),
                         .month = month,
                         .clock = {two_digits(p + 17), two_digits(p + 20), two_digits(p + 23)},
                         .zone = p[26] == '-' ? -zone : zone};
    return true;
}

static bool any_read(struct fields *f, struct slice value)
{
    struct words words = {.n = 0};
    words_cut(value, &words);
    for (size_t i = 0; i < words.n; i++)
        if (!word_read(f, words.w[i]))
            return false;
    return true;
}

bool mime_date_parse(struct slice value, struct mime_date *date_r)
{
    struct fields f = {.month = 0};
    if (!usual_read(&f, value) && !any_read(&f, value))
        return false;
    unsigned day = 0;
    int32_t year = 0;
    if (f.month == 0 || !number_of(f.day, 31, &day) || !year_of(f.year, &year) || day == 0 ||
        (int)day > civil_month_length(year, (int)f.month))
        return false;
    /* A leap second counts as the one before. */
    int64_t seconds = f.clock[0] * 3600 + f.clock[1] * 60 + (f.clock[2] > 59 ? 59 : f.clock[2]);
    date_r->local_day = (int32_t)civil_day_of_date((struct civil_date){year, (int)f.month, (int)day});
    date_r->zone = f.zone;
    date_r->ms = ((int64_t)date_r->local_day * 86400 + seconds - f.zone) * 1000;
    return true;
}

void mime_date_write(int64_t ms, int32_t zone, struct buf *out)
{
    static const char days[7][4] = {"Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat"};
    static const char months[12][4] = {"Jan", "Feb", "Mar", "Apr", "May", "Jun",
                                       "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"};
    time_t t = (time_t)(ms / 1000 - (ms % 1000 < 0) + zone);
    struct tm tm = {0};

    gmtime_r(&t, &tm);
    buf_printf(out, "%s, %d %s %04d %02d:%02d:%02d %c%02d%02d", days[tm.tm_wday], tm.tm_mday, months[tm.tm_mon],
               tm.tm_year + 1900, tm.tm_hour, tm.tm_min, tm.tm_sec, zone < 0 ? '-' : '+', abs(zone) / 3600,
               abs(zone) / 60 % 60);
}
