#include "protocol/imap/partial.h"

static bool take_number(struct imap_args *a, bool from_end, uint32_t *n_r)
{
    uint64_t n = 0;
    if (from_end && !imap_args_char(a, '-'))
        return false;
    if (!imap_args_number(a, UINT32_MAX, &n) || n == 0)
        return imap_args_fail(a, "Invalid PARTIAL range, positions start at 1");
    *n_r = (uint32_t)n;
    return true;
}

bool imap_args_partial(struct imap_args *a, struct imap_partial *p_r)
{
    if (!imap_args_space(a))
        return false;
    p_r->from_end = imap_args_peek(a) == '-';
    return take_number(a, p_r->from_end, &p_r->first) && imap_args_char(a, ':') &&
           take_number(a, p_r->from_end, &p_r->last);
}

void imap_partial_write(struct buf *out, const struct imap_partial *p)
{
    const char *sign = p->from_end ? "-" : "";
    buf_printf(out, "%s%u:%s%u", sign, p->first, sign, p->last);
}

void imap_partial_bounds(const struct imap_partial *p, uint64_t n, uint64_t *from_r, uint64_t *to_r)
{
    uint64_t low = p->first < p->last ? p->first : p->last, high = p->first < p->last ? p->last : p->first;
    *from_r = low - 1 < n ? low - 1 : n;
    *to_r = high < n ? high : n;
    if (p->from_end) {
        uint64_t from = n - *to_r;
        *to_r = n - *from_r;
        *from_r = from;
    }
}

void imap_partial_cut(const struct imap_partial *p, const struct uid_set *all, struct uid_set *out)
{
    uint64_t from, to, before = 0;
    imap_partial_bounds(p, uid_set_count(all), &from, &to);
    for (size_t i = 0; i < all->n && before < to; i++) {
        struct uid_range r = all->ranges[i];
        uint64_t n = (uint64_t)r.last - r.first + 1;
        uint64_t low = from > before ? from - before : 0, high = to - before < n ? to - before : n;
        if (low < high)
            uid_set_add(out, (uint32_t)(r.first + low), (uint32_t)(r.first + high - 1));
        before += n;
    }
}
