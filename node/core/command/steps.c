#include "node/core/command/steps.h"

#include "base/clock.h"

enum { TELL_MS = 5000 };

bool steps_write(const struct write *w)
{
    return w->kind == WRITE_STORE || w->kind == WRITE_COPY || w->kind == WRITE_EXPUNGE;
}

/* The first ranges of the write's UIDs from `from` on. */
static void uids_from(struct write_steps *s, const struct write *w, uint32_t from)
{
    static const struct uid_range all = {1, UINT32_MAX};
    const struct uid_range *in = w->uids ? w->uids->ranges : &all;
    size_t n = w->uids ? w->uids->n : 1, low = 0, high = n;
    while (low < high) {
        size_t middle = (low + high) / 2;
        if (in[middle].last < from)
            low = middle + 1;
        else
            high = middle;
    }
    s->uids = (struct uid_set){.ranges = s->ranges};
    for (; low < n && s->uids.n < STEP_RANGES_MAX; low++)
        s->ranges[s->uids.n++] = in[low];
    if (s->uids.n && s->ranges[0].first < from)
        s->ranges[0].first = from;
    s->more = low < n;
}

void steps_begin(struct write_steps *s, const struct write *w)
{
    s->told_ms = clock_steady_ms();
    uids_from(s, w, 1);
}

static void progress_tell(struct write_steps *s, struct write *w)
{
    int64_t now = clock_steady_ms();
    if (!w->progress || now - s->told_ms < TELL_MS)
        return;
    s->told_ms = now;
    w->progress(w, s->done);
}

bool steps_go_on(struct write_steps *s, struct write *w, uint32_t next)
{
    if (next == 0 && !s->more)
        return false;
    uids_from(s, w, next ? next : s->ranges[s->uids.n - 1].last + 1);
    progress_tell(s, w);
    return true;
}
