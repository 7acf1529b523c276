#include "protocol/admin/date.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { DAY_S = 24 * 3600 };

static bool offset_read(const char *text, int32_t *offset_s_r)
{
    struct tm tm = {0};
    const char *end = strcmp(text, "UTC") == 0 ? "" : strptime(text, "%z", &tm);
    *offset_s_r = (int32_t)tm.tm_gmtoff;
    return end && !end[0] && tm.tm_gmtoff > -DAY_S && tm.tm_gmtoff < DAY_S;
}

bool date_read(const char *text, struct date *d_r)
{
    static const char *const formats[] = {"%Y-%m-%d", "%Y-%m-%d %H:%M", "%Y-%m-%dT%H:%M", "%Y-%m-%d %H:%M:%S",
                                          "%Y-%m-%dT%H:%M:%S"};
    for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++) {
        struct tm tm = {0};
        const char *end = strptime(text, formats[i], &tm);
        if (!end)
            continue;
        end += strspn(end, " ");
        *d_r = (struct date){.has_time = i > 0, .has_offset = end[0] != 0};
        if (d_r->has_offset && !offset_read(end, &d_r->offset_s))
            continue;
        int month = tm.tm_mon;
        d_r->clock_s = timegm(&tm);
        return tm.tm_mon == month; /* timegm turns 31 February into March */
    }
    return false;
}

int64_t date_ms(const struct date *d, bool is_last_day)
{
    return (d->clock_s - d->offset_s + (is_last_day && !d->has_time ? DAY_S : 0)) * 1000;
}

void date_offset_write(long offset_s, struct buf *out)
{
    long minutes = labs(offset_s) / 60;
    if (offset_s == 0)
        buf_append_str(out, " UTC");
    else
        buf_printf(out, " %c%02ld:%02ld", offset_s < 0 ? '-' : '+', minutes / 60, minutes % 60);
}

/* The C library takes an unknown zone for UTC, without an error. RFC 8536 section 3.1 has the magic. */
static bool zone_file_exists(const char *name)
{
    char path[sizeof "/usr/share/zoneinfo/" + TIME_ZONE_MAX];
    char magic[4];
    (void)snprintf(path, sizeof path, "/usr/share/zoneinfo/%s", name);
    FILE *f = name[0] == '/' || strchr(name, '.') ? NULL : fopen(path, "re");
    bool exists = f && fread(magic, sizeof magic, 1, f) == 1 && memcmp(magic, "TZif", sizeof magic) == 0;
    if (f)
        (void)fclose(f);
    return exists;
}

bool time_zone_find(struct slice name, char tz_r[TIME_ZONE_MAX])
{
    int32_t offset_s;
    if (name.n == 0 || name.n >= TIME_ZONE_MAX || slice_find(name, 0) < name.n)
        return false;
    (void)snprintf(tz_r, TIME_ZONE_MAX, "%.*s", (int)name.n, (const char *)name.p);
    if (!offset_read(tz_r, &offset_s))
        return zone_file_exists(tz_r);
    int minutes = (offset_s < 0 ? -offset_s : offset_s) / 60;
    /* POSIX counts westward. */
    (void)snprintf(tz_r, TIME_ZONE_MAX, "OFF%c%02d:%02d", offset_s < 0 ? '+' : '-', minutes / 60, minutes % 60);
    return true;
}
