#include "base/buf.h"

#include "base/err.h"
#include "base/mem.h"
#include "base/poison.h"

#include <stdarg.h>
#include <stdio.h>

enum { BUF_FIRST = 256, BUF_KEEP = 64 * 1024 };

/* With AddressSanitizer, only the live bytes and an uncommitted reservation are accessible. This poisons from `at` to the end of
 * both. It stops there, because poisoning the whole capacity would make appending quadratic. */
static void poison_from(const struct buf *b, size_t at)
{
    while (POISON_ENABLED && at < b->cap && !IS_POISONED(b->base + at)) {
        size_t n = BUF_FIRST - at % BUF_FIRST;
        POISON(b->base + at, n);
        at += n;
    }
}

void buf_close(struct buf *b)
{
    mem_free(b->base);
    *b = (struct buf){0};
}

void buf_wipe(struct buf *b)
{
    if (b->base)
        mem_wipe(b->base, b->cap);
    buf_close(b);
}

uint8_t *buf_reserve(struct buf *b, size_t n)
{
    if (b->base && n <= b->cap - b->end) {
        UNPOISON(b->base + b->end, n);
        return b->base + b->end;
    }
    size_t live = buf_len(b);
    if (b->start && b->start >= live && n <= b->cap - live) { /* moving costs no more than what was consumed */
        UNPOISON(b->base, live);
        memcpy(b->base, b->base + b->start, live);
    } else {
        ENSURE(n <= SIZE_MAX / 4 && live <= SIZE_MAX / 4);
        size_t cap = b->cap ? b->cap : BUF_FIRST;
        while (cap < live + n)
            cap *= 2;
        uint8_t *base = mem_alloc(cap);
        if (live)
            memcpy(base, b->base + b->start, live);
        mem_free(b->base);
        b->base = base;
        b->cap = cap;
    }
    b->start = 0;
    b->end = live;
    POISON(b->base, b->cap);
    UNPOISON(b->base, live + n);
    return b->base + b->end;
}

void buf_commit(struct buf *b, size_t n)
{
    ENSURE(n <= b->cap - b->end);
    b->end += n;
    poison_from(b, b->end);
}

void buf_append(struct buf *b, const void *p, size_t n)
{
    if (n == 0)
        return;
    memcpy(buf_reserve(b, n), p, n);
    b->end += n;
    poison_from(b, b->end);
}

void buf_append_slice(struct buf *b, struct slice s)
{
    buf_append(b, s.p, s.n);
}

void buf_append_str(struct buf *b, const char *s)
{
    buf_append(b, s, strlen(s));
}

void buf_append_byte(struct buf *b, uint8_t c)
{
    if (b->end == b->cap)
        buf_reserve(b, 1);
    UNPOISON(b->base + b->end, 1);
    b->base[b->end++] = c;
    poison_from(b, b->end);
}

void buf_append_u64(struct buf *b, uint64_t v)
{
    char digits[20];
    size_t at = sizeof digits;
    do
        digits[--at] = (char)('0' + v % 10);
    while (v /= 10);
    buf_append(b, digits + at, sizeof digits - at);
}

void buf_printf(struct buf *b, const char *format, ...)
{
    va_list ap, again;
    va_start(ap, format);
    va_copy(again, ap);
    int n = vsnprintf(NULL, 0, format, ap);
    va_end(ap);
    ENSURE(n >= 0);
    uint8_t *at = buf_reserve(b, (size_t)n + 1);
    vsnprintf((char *)at, (size_t)n + 1, format, again);
    va_end(again);
    b->end += (size_t)n;
    poison_from(b, b->end);
}

void buf_append_quoted(struct buf *b, struct slice s)
{
    buf_append_byte(b, '"');
    for (size_t i = 0; i < s.n; i++) {
        if (s.p[i] == '"' || s.p[i] == '\\')
            buf_append_byte(b, '\\');
        buf_append_byte(b, s.p[i]);
    }
    buf_append_byte(b, '"');
}

const char *buf_terminate(struct buf *b)
{
    buf_append_byte(b, 0);
    return (const char *)b->base + b->start;
}

void buf_set(struct buf *b, struct slice s)
{
    buf_clear(b);
    buf_append_slice(b, s);
}

void buf_consume(struct buf *b, size_t n)
{
    ENSURE(n <= buf_len(b));
    if (n == buf_len(b))
        poison_from(b, b->start & ~(size_t)7);
    else
        POISON(b->base + (b->start & ~(size_t)7), b->start % 8 + n);
    b->start += n;
    if (b->start == b->end)
        b->start = b->end = 0;
}

void buf_truncate(struct buf *b, size_t n)
{
    ENSURE(n <= buf_len(b));
    b->end = b->start + n;
    poison_from(b, b->end);
}

void buf_clear(struct buf *b)
{
    if (b->cap > BUF_KEEP)
        buf_close(b);
    poison_from(b, b->start & ~(size_t)7);
    b->start = b->end = 0;
}

void buf_put_u8(struct buf *b, uint8_t v)
{
    buf_append_byte(b, v);
}

void buf_put_u16(struct buf *b, uint16_t v)
{
    buf_append(b, (uint8_t[]){(uint8_t)v, (uint8_t)(v >> 8)}, 2);
}

void buf_put_u32(struct buf *b, uint32_t v)
{
    uint8_t p[4];
    put_le32(p, v);
    buf_append(b, p, sizeof p);
}

void buf_put_u64(struct buf *b, uint64_t v)
{
    uint8_t p[8];
    put_le64(p, v);
    buf_append(b, p, sizeof p);
}

void buf_put_bytes(struct buf *b, struct slice s)
{
    ENSURE(s.n <= UINT32_MAX);
    buf_put_u32(b, (uint32_t)s.n);
    buf_append_slice(b, s);
}
