#include "ctl/time_zone.h"

#include "base/json.h"
#include "ctl/connection.h"
#include "protocol/admin/date.h"
#include "protocol/admin/tzif.h"

#include <ctype.h>
#include <limits.h>
#include <stdlib.h>
#include <time.h>

enum { ASK_TIMEOUT_S = 3 };

static const struct options *unasked; /* not NULL: the setting is still to be asked for */
static bool has_zone;                 /* false: it is unknown. Times are printed in UTC, whatever TZ says */

/* ---- choosing ---- */

static bool zone_choose(const char *name)
{
    char tz[TIME_ZONE_MAX];

    has_zone = time_zone_find(slice_str(name), tz) && setenv("TZ", tz, 1) == 0;
    tzset();
    return has_zone;
}

/* If the node does not tell, times are printed in UTC, and say so. */
static void setting_ask(void)
{
    const struct options *o = unasked;
    AUTO(admin_answer) answer = {};
    struct err_detail ignored;

    unasked = NULL;
    if (o && connection_ask_once(o, ASK_TIMEOUT_S, "cluster time", NULL, &answer, &ignored) == 0) {
        const char *name = json_get_string(answer.data, "time_zone");
        if (name)
            zone_choose(name);
    }
}

/* ---- printing ---- */

static struct tm clock_at(int64_t ms)
{
    time_t seconds = (time_t)(ms / 1000);
    struct tm tm = {0};

    setting_ask();
    (void)(has_zone ? localtime_r(&seconds, &tm) : gmtime_r(&seconds, &tm));
    return tm;
}

int time_zone_offset(void *unused, int64_t unix_s)
{
    (void)unused;
    return (int)(clock_at(unix_s * 1000).tm_gmtoff / 60);
}

static void clock_write(const struct tm *tm, bool with_time, bool with_seconds, struct buf *out)
{
    buf_printf(out, "%04d-%02d-%02d", tm->tm_year + 1900, tm->tm_mon + 1, tm->tm_mday);
    if (with_time)
        buf_printf(out, " %02d:%02d", tm->tm_hour, tm->tm_min);
    if (with_seconds)
        buf_printf(out, ":%02d", tm->tm_sec);
    date_offset_write(tm->tm_gmtoff, out);
}

void time_zone_write(int64_t ms, bool with_seconds, struct buf *out)
{
    struct tm tm = clock_at(ms);

    clock_write(&tm, true, with_seconds, out);
}

void time_zone_write_date(const char *text, bool is_last_day, struct buf *out)
{
    struct date d;

    if (!date_read(text, &d)) {
        buf_append_str(out, text);
        return;
    }
    struct tm tm = clock_at(date_ms(&d, is_last_day));
    bool is_day = tm.tm_hour == 0 && tm.tm_min == 0 && tm.tm_sec == 0;
    if (is_day && is_last_day) { /* the day before, with the offset at its end */
        long offset_s = tm.tm_gmtoff;
        tm.tm_mday--;
        (void)timegm(&tm);
        tm.tm_gmtoff = offset_s;
    }
    clock_write(&tm, !is_day, tm.tm_sec != 0, out);
}

/* "0" in the pattern is any digit. */
static bool starts_like(struct slice text, const char *pattern)
{
    for (size_t i = 0; pattern[i]; i++)
        if (i == text.n || (pattern[i] == '0' ? !isdigit(text.p[i]) : text.p[i] != (uint8_t)pattern[i]))
            return false;
    return true;
}

void time_zone_write_text(struct slice text, struct buf *out)
{
    static const char minute[] = "0000-00-00 00:00 UTC";
    static const char second[] = "0000-00-00 00:00:00 UTC";

    while (text.n > 0) {
        char found[sizeof second] = "";
        struct date d;
        size_t n = starts_like(text, minute) ? strlen(minute) : starts_like(text, second) ? strlen(second) : 0;
        memcpy(found, text.p, n);
        if (n > 0 && date_read(found, &d)) {
            time_zone_write(date_ms(&d, false), n == strlen(second), out);
        } else {
            n = 1;
            buf_append_byte(out, text.p[0]);
        }
        text = slice_from(text, n);
    }
}

/* ---- taking ---- */

static int64_t zone_to_local(void *, int64_t utc_s)
{
    return utc_s + clock_at(utc_s * 1000).tm_gmtoff;
}

/* The offset is that of the moment which the date stands for, so that a last day ends at midnight even if the clocks change. */
static void date_take(struct options *o, const struct admin_arg *a)
{
    const char *text = json_get_string(o->args, a->name);
    struct date d;
    AUTO_BUF out = {};

    if (!text || !date_read(text, &d) || d.has_offset)
        return;
    const int64_t local_s = date_ms(&d, a->last_day) / 1000;
    const int64_t utc_s = local_time_to_utc(zone_to_local, NULL, local_s);
    if (!has_zone)
        return;
    buf_append_str(&out, text);
    date_offset_write(local_s - utc_s, &out);
    json_object_set_new(o->args, a->name, json_stringn((const char *)buf_slice(&out).p, buf_len(&out)));
}

/* The node needs a name for "local": that in TZ, or else that of the file to which /etc/localtime points. */
static json_t *zone_name(const char *given)
{
    char path[PATH_MAX];

    if (strcmp(given, "local") != 0)
        return json_string(given);
    const char *name = getenv("TZ");
    name = name ? name + (name[0] == ':') : "/etc/localtime";
    if (name[0] == '/' && realpath(name, path) && strstr(path, "zoneinfo/"))
        name = strstr(path, "zoneinfo/") + strlen("zoneinfo/");
    return json_string(name[0] ? name : "UTC");
}

int time_zone_begin(struct options *o, struct err_detail *e)
{
    unasked = o->time_zone ? NULL : o;
    has_zone = o->time_zone && strcmp(o->time_zone, "local") == 0;
    if (o->time_zone && !has_zone && !zone_choose(o->time_zone))
        return err_set(
            e, ERR_INVALID,
            "--time-zone: unknown zone %s: expected a name such as Asia/Singapore, an offset such as +08:00, "
            "UTC or local",
            o->time_zone);
    const bool is_by_node = admin_verb_arg(o->verb, "time_zone");
    if (is_by_node && o->time_zone)
        json_object_set_new(o->args, "time_zone", zone_name(o->time_zone));
    for (const struct admin_arg *a = o->verb->args; a < o->verb->args + ADMIN_ARGS_MAX && a->name; a++)
        if (a->time && !is_by_node)
            date_take(o, a);
    return 0;
}

void time_zone_end(void)
{
    unasked = NULL;
    has_zone = false;
}
