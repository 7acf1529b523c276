#include "node/transport/outbound/queue/report_bounds.h"

#include "base/hash.h"

/* "example.org" of "a.b.example.org", and "example.co.uk": where the last two labels are as short as those that countries
 * register below, three. Who has such a short name himself is bounded by who gets the reports. */
static struct slice registered(struct slice name)
{
    size_t label[3]; /* where the last ones begin, the last one first */
    unsigned n = 0;
    for (size_t i = name.n; i-- > 0 && n < 3;)
        if (i == 0 || name.p[i - 1] == '.')
            label[n++] = i;
    if (n < 3)
        return name;
    bool country = name.n - label[0] == 2 && label[0] - 1 - label[1] <= 3;
    return slice_from(name, label[country ? 2 : 1]);
}

static unsigned place(struct slice name)
{
    uint8_t low[256];
    return (unsigned)(checksum64(slice_lower(low, slice_first(name, sizeof low))) % REPORT_BOUNDS_TABLE);
}

bool report_bounds_take(struct report_bounds *b, struct slice about, struct slice to)
{
    size_t at = slice_find(to, '@');
    uint8_t *host = &b->to[place(at < to.n ? slice_from(to, at + 1) : to)], *of = &b->about[place(registered(about))];
    if (*host >= REPORTS_TO_MAX || *of >= REPORTS_ABOUT_MAX)
        return false;
    ++*host;
    ++*of;
    return true;
}

bool report_bounds_take_dmarc(struct report_bounds *b, struct slice about)
{
    uint8_t *of = &b->about[place(registered(about))];
    if (*of >= REPORTS_DMARC_ABOUT_MAX)
        return false;
    ++*of;
    return true;
}
