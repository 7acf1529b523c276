#include "protocol/fts/slot_list.h"

enum { WIDTH_BITS = 4 };

struct bits {
    uint8_t *out;    /* for encoding */
    struct slice in; /* for decoding; zeros follow it */
    uint64_t held;
    unsigned n;
};

static inline void bits_put(struct bits *b, unsigned value, unsigned n)
{
    b->held |= (uint64_t)value << b->n;
    b->n += n;
    put_le32(b->out, (uint32_t)b->held);
    b->out += b->n / 8;
    b->held >>= b->n & ~7U;
    b->n %= 8;
}

static inline unsigned bits_get(struct bits *b, unsigned n)
{
    for (; b->n < n; b->n += 8, b->in = slice_from(b->in, b->in.n > 0))
        b->held |= (uint64_t)(b->in.n > 0 ? b->in.p[0] : 0) << b->n;
    unsigned value = (unsigned)b->held & ((1U << n) - 1);
    b->held >>= n;
    b->n -= n;
    return value;
}

static unsigned floor_log2(unsigned n)
{
    return 31 - (unsigned)__builtin_clz(n);
}

/* The middle slot is one of `choices`, in a truncated binary code. It then bounds both halves. */
static void span_encode(struct bits *b, const uint16_t *slots, unsigned n, unsigned low, unsigned end)
{
    while (n > 0) {
        unsigned half = n / 2, choices = end - low - n + 1, width = floor_log2(choices);
        unsigned shorter = (2U << width) - choices, value = slots[half] - low - half, longer = value + shorter;
        bits_put(b, value < shorter ? value : longer >> 1 | (longer & 1) << width, width + (value >= shorter));
        span_encode(b, slots, half, low, slots[half]);
        low = slots[half] + 1U;
        slots += half + 1;
        n -= half + 1;
    }
}

static void span_decode(struct bits *b, uint16_t *slots, unsigned n, unsigned low, unsigned end)
{
    while (n > 0) {
        unsigned half = n / 2, choices = end - low - n + 1, width = floor_log2(choices);
        unsigned shorter = (2U << width) - choices, value = bits_get(b, width);
        if (value >= shorter)
            value = (value << 1 | bits_get(b, 1)) - shorter;
        slots[half] = (uint16_t)(low + half + value);
        span_decode(b, slots, half, low, slots[half]);
        low = slots[half] + 1U;
        slots += half + 1;
        n -= half + 1;
    }
}

void fts_slot_list_encode(const uint16_t *slots, size_t n, struct fts_slot_range range, struct buf *out)
{
    if (n == 1) {
        buf_put_varint(out, (uint64_t)(slots[0] - range.low) << 1 | 1);
        return;
    }
    uint8_t *head = buf_reserve(out, 2 * (VARINT_MAX + n)), *start = head + VARINT_MAX;
    struct bits b = {.out = start};
    unsigned width = floor_log2((unsigned)n);
    bits_put(&b, width | ((unsigned)n - (1U << width)) << WIDTH_BITS, WIDTH_BITS + width);
    span_encode(&b, slots, (unsigned)n, range.low, range.end);
    size_t bytes = (size_t)(b.out - start) + (b.n > 0), head_n = varint_put(head, bytes << 1);
    memmove(head + head_n, start, bytes);
    buf_commit(out, head_n + bytes);
}

size_t fts_slot_list_decode(struct slice list, struct fts_slot_range range, uint16_t *slots_r)
{
    unsigned room = (unsigned)(range.end - range.low);
    uint64_t head;

    if (!varint_take(&list, &head) || (head & 1 && head >> 1 >= room))
        return 0;
    if (head & 1) {
        slots_r[0] = (uint16_t)(range.low + (head >> 1));
        return 1;
    }
    struct bits b = {.in = list};
    unsigned width = bits_get(&b, WIDTH_BITS), n = 1U << width | bits_get(&b, width);
    if (n > room)
        return 0;
    span_decode(&b, slots_r, n, range.low, range.end);
    return n;
}
