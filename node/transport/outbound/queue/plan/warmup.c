#include "node/transport/outbound/queue/plan/warmup.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>
#include <time.h>

enum { DAY_MS = 24 * 3600 * 1000, FIRST_MAX = 1000000, DATE_MAX = 32 };

static bool date_parse(struct slice word, int64_t *ms_r)
{
    char text[DATE_MAX] = "";
    struct tm tm = {0};
    if (word.n >= sizeof text)
        return false;
    memcpy(text, word.p, word.n);
    const char *end = strptime(text, "%Y-%m-%d", &tm);
    *ms_r = (int64_t)timegm(&tm) * 1000;
    return end && *end == 0;
}

static bool line_parse(struct slice line, struct warmup *w)
{
    struct slice name = slice_word(&line), date = slice_word(&line), first = slice_word(&line);
    uint64_t n = WARMUP_FIRST;
    if (name.n == 0 || name.n > WARMUP_NAME_MAX || !date_parse(date, &w->begins_ms) || slice_trim(line).n)
        return false;
    if (first.n && (slice_u64(first, FIRST_MAX, &n) || n == 0))
        return false;
    for (size_t i = 0; i < name.n; i++)
        w->name[i] = (char)tolower(name.p[i]);
    w->name[name.n] = 0;
    w->first = (unsigned)n;
    return true;
}

int warmups_parse(struct slice text, struct warmups *w_r, struct err_detail *e)
{
    w_r->n = 0;
    while (text.n) {
        size_t n = 0;
        while (n < text.n && text.p[n] != '\n' && text.p[n] != ';')
            n++;
        struct slice line = slice_trim(slice_first(text, n));
        text = slice_from(text, n + 1);
        if (line.n == 0)
            continue;
        if (w_r->n == WARMUPS_MAX || !line_parse(line, &w_r->all[w_r->n]))
            return err_set(e, ERR_INVALID,
                           "queue.warmup: expected at most %d lines of \"NAME DATE [FIRST]\", such as "
                           "\"mail4.example.org 2026-12-24 200\", but got %.*s",
                           WARMUPS_MAX, (int)slice_first(line, 100).n, (const char *)line.p);
        w_r->n++;
    }
    return 0;
}

unsigned warmup_today(const struct warmups *w, const char *name, int64_t now_ms)
{
    for (unsigned i = 0; i < w->n; i++) {
        const struct warmup *one = &w->all[i];
        uint64_t most = one->first;
        if (strcasecmp(one->name, name) != 0)
            continue;
        int64_t day = now_ms < one->begins_ms ? 0 : (now_ms - one->begins_ms) / DAY_MS;
        for (int64_t d = 0; d < day && d < WARMUP_DAYS; d++)
            most += (most + 1) / 2;
        return day >= WARMUP_DAYS || most > INT32_MAX ? 0 : (unsigned)most;
    }
    return 0;
}
