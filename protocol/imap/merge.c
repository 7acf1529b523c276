#include "protocol/imap/merge.h"

#include "base/mem.h"
#include "base/numbers.h"

void merge_begin(struct merge *m, uint32_t n, int (*cmp)(const void *arg, uint32_t a, uint32_t b), const void *arg)
{
    *m = (struct merge){.n = n, .cmp = cmp, .arg = arg, .width = 1};
    m->sorted = mem_alloc((n + 1) * sizeof *m->sorted);
    m->to = mem_alloc((n + 1) * sizeof *m->to);
    for (uint32_t i = 0; i < n; i++)
        m->sorted[i] = i;
}

enum { CHECK_FROM = 4 }; /* width of runs */

/* Mail mostly arrives in the order of its dates. Runs that do not overlap need no further comparison. */
static void runs_begin(struct merge *m, uint64_t low, uint64_t middle, uint64_t high)
{
    const uint32_t *s = m->sorted;
    m->i = low;
    m->j = middle;
    m->first = MERGE_COMPARED;
    if (m->width < CHECK_FROM || middle == high)
        return;
    if (m->cmp(m->arg, s[middle - 1], s[middle]) <= 0)
        m->first = MERGE_LEFT;
    else if (m->cmp(m->arg, s[low], s[high - 1]) > 0)
        m->first = MERGE_RIGHT;
}

/* Goes on with the two runs at m->at, for at most so many numbers. Returns how many it took. */
static unsigned runs_merge(struct merge *m, unsigned numbers)
{
    uint64_t low = m->at & ~(2 * m->width - 1), middle = u64_min(low + m->width, m->n);
    uint64_t high = u64_min(low + 2 * m->width, m->n), from = m->at, end = u64_min(high, from + numbers);
    if (from == low)
        runs_begin(m, low, middle, high);
    const uint32_t *s = m->sorted;
    uint64_t i = m->i, j = m->j;
    for (uint64_t at = from; at < end; at++) {
        bool left = i < middle && (j == high || m->first == MERGE_LEFT ||
                                   (m->first == MERGE_COMPARED && m->cmp(m->arg, s[i], s[j]) <= 0));
        m->to[at] = s[left ? i++ : j++];
    }
    m->i = i;
    m->j = j;
    m->at = end;
    return (unsigned)(end - from);
}

bool merge_step(struct merge *m, unsigned numbers)
{
    while (numbers > 0 && m->width < m->n) {
        numbers -= runs_merge(m, numbers);
        if (m->at < m->n)
            continue;
        uint32_t *done = m->to;
        m->to = m->sorted;
        m->sorted = done;
        m->width *= 2;
        m->at = 0;
    }
    return m->width < m->n;
}

void merge_close(struct merge *m)
{
    mem_free(m->sorted);
    mem_free(m->to);
    m->sorted = m->to = NULL;
}
