#include "protocol/admin/tzif.h"

#include "protocol/admin/date.h"

#include <ctype.h>
#include <stdio.h>
#include <time.h>

enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S, FILE_MAX = 64 * 1024, HEADER_SIZE = 44, TYPE_SIZE = 6 };

/* ---- the TZ string (section 3.3), such as CET-1CEST,M3.5.0,M10.5.0/3 ---- */

static bool take(const char **p, char c)
{
    bool found = **p == c;
    *p += found;
    return found;
}

static int number_take(const char **p)
{
    int n = 0;
    for (; isdigit((unsigned char)**p) && n < 1000; ++*p)
        n = 10 * n + (**p - '0');
    return n;
}

static bool name_take(const char **p)
{
    const char *start = *p;
    *p += strcspn(start, *start == '<' ? ">" : "+-,0123456789\n");
    take(p, '>');
    return *p > start;
}

static int32_t time_take(const char **p)
{
    int sign = !take(p, '+') && take(p, '-') ? -1 : 1;
    int32_t seconds = number_take(p) * HOUR_S;
    for (int unit = 60; unit && take(p, ':'); unit /= 60)
        seconds += number_take(p) * unit;
    return sign * seconds;
}

static bool rule_take(const char **p, struct tzif_rule *rule_r)
{
    rule_r->month = take(p, ',') && take(p, 'M') ? number_take(p) : 0;
    rule_r->week = take(p, '.') ? number_take(p) : 0;
    rule_r->weekday = take(p, '.') ? number_take(p) : 0;
    rule_r->time_s = take(p, '/') ? time_take(p) : 2 * HOUR_S;
    return rule_r->month && rule_r->week;
}

static bool rules_read(const char *p, struct tzif *z)
{
    if (!name_take(&p))
        return false;
    z->standard_s = -time_take(&p);
    if (!name_take(&p))
        return true;
    z->daylight_s = *p == ',' ? z->standard_s + HOUR_S : -time_take(&p);
    return rule_take(&p, &z->start) && rule_take(&p, &z->end);
}

/* Week 5 is the last one of the month. */
static int64_t rule_local_s(const struct tzif_rule *rule, int year)
{
    struct tm first = {.tm_year = year, .tm_mon = rule->month - 1, .tm_mday = 1};
    struct tm next = {.tm_year = year, .tm_mon = rule->month, .tm_mday = 1};
    int64_t day_s = timegm(&first);
    day_s += (int64_t)((rule->weekday - first.tm_wday + 7) % 7 + 7 * (rule->week - 1)) * DAY_S;
    return day_s - (day_s >= timegm(&next) ? 7 * DAY_S : 0) + rule->time_s;
}

static int32_t rules_offset(const struct tzif *z, int64_t utc_s)
{
    struct tm tm;
    if (!z->start.month || !gmtime_r(&(time_t){utc_s}, &tm))
        return z->standard_s;
    int64_t start_s = rule_local_s(&z->start, tm.tm_year) - z->standard_s;
    int64_t end_s = rule_local_s(&z->end, tm.tm_year) - z->daylight_s;
    bool is_daylight = start_s < end_s ? utc_s >= start_s && utc_s < end_s : utc_s >= start_s || utc_s < end_s;
    return is_daylight ? z->daylight_s : z->standard_s;
}

/* ---- the file (sections 3.1 and 3.2) ---- */

static bool block_read(struct reader *in, size_t time_size, struct tzif *z)
{
    enum { UT_N = 20, STANDARD_N = 24, LEAP_N = 28, TIME_N = 32, TYPE_N = 36, CHARACTER_N = 40 };
    const uint8_t *header = read_exact(in, HEADER_SIZE).p;
    if (!header)
        return false;
    z->times = read_exact(in, get_be32(header + TIME_N) * time_size);
    z->indexes = read_exact(in, get_be32(header + TIME_N));
    z->types = read_exact(in, (size_t)get_be32(header + TYPE_N) * TYPE_SIZE);
    read_exact(in, get_be32(header + LEAP_N) * (time_size + 4) + get_be32(header + CHARACTER_N) +
                       get_be32(header + STANDARD_N) + get_be32(header + UT_N));
    for (size_t i = 0; i < z->indexes.n; i++)
        if (z->indexes.p[i] >= z->types.n / TYPE_SIZE)
            return false;
    return !in->failed;
}

static bool file_read(const char *name, struct tzif *z)
{
    char path[sizeof "/usr/share/zoneinfo/" + TIME_ZONE_MAX];
    (void)snprintf(path, sizeof path, "/usr/share/zoneinfo/%s", name);
    FILE *f = fopen(path, "re");
    if (!f)
        return false;
    buf_commit(&z->file, fread(buf_reserve(&z->file, FILE_MAX), 1, FILE_MAX, f));
    buf_append_byte(&z->file, 0);
    (void)fclose(f);
    struct reader in = {.in = buf_slice(&z->file)};
    return block_read(&in, 4, z) && block_read(&in, 8, z) && read_u8(&in) == '\n' &&
           rules_read((const char *)in.in.p, z);
}

bool tzif_open(struct slice name, struct tzif *z_r)
{
    char tz[TIME_ZONE_MAX];
    *z_r = (struct tzif){0};
    if (time_zone_find(name, tz) && (slice_eq(name, slice_str(tz)) ? file_read(tz, z_r) : rules_read(tz, z_r)))
        return true;
    tzif_close(z_r);
    return false;
}

void tzif_close(struct tzif *z)
{
    buf_close(&z->file);
    *z = (struct tzif){0};
}

static int32_t offset_at(const struct tzif *z, int64_t utc_s)
{
    size_t past = z->indexes.n;
    while (past && (int64_t)get_be64(z->times.p + 8 * (past - 1)) > utc_s)
        past--;
    if (past == z->indexes.n)
        return rules_offset(z, utc_s);
    return (int32_t)get_be32(z->types.p + (past ? z->indexes.p[past - 1] * TYPE_SIZE : 0));
}

int64_t tzif_to_local(const struct tzif *z, int64_t utc_s)
{
    return utc_s + offset_at(z, utc_s);
}

int64_t local_time_to_utc(int64_t (*to_local)(void *zone, int64_t utc_s), void *zone, int64_t local_s)
{
    const int64_t before_s = local_s - (to_local(zone, local_s - DAY_S) - (local_s - DAY_S));
    if (to_local(zone, before_s) == local_s)
        return before_s;
    const int64_t after_s = local_s - (to_local(zone, local_s + DAY_S) - (local_s + DAY_S));
    return to_local(zone, after_s) == local_s ? after_s : before_s;
}

static int64_t zone_to_local(void *z, int64_t utc_s)
{
    return tzif_to_local(z, utc_s);
}

int64_t tzif_to_utc(const struct tzif *z, int64_t local_s)
{
    return local_time_to_utc(zone_to_local, (void *)z, local_s);
}
