#include "replication/condition.h"

#include "base/mem.h"

#include <stdarg.h>
#include <stdio.h>

constexpr size_t DETAIL_SIZE = 2000; /* a longer one is cut */

const struct condition_kind condition_kinds[CONDITION_CODES] = {
#define CONDITION(name, text, level, taken, page, ...)                                                                 \
    {.code = text, .severity = SEVERITY_##level, .takes = taken, .runbook = page, __VA_ARGS__},
#include "replication/conditions.def"
#undef CONDITION
};

#define CONDITION(name, text, level, taken, ...)                                                                       \
    static_assert(SEVERITY_##level != SEVERITY_NOTICE || (taken) == 0, "what takes something away must alert: " text);
#include "replication/conditions.def"
#undef CONDITION

enum condition_code condition_code_find(struct slice code)
{
    for (unsigned i = 0; i < CONDITION_CODES; i++)
        if (slice_eq(code, slice_str(condition_kinds[i].code)))
            return (enum condition_code)i;
    return CONDITION_UNKNOWN;
}

static void append(struct conditions *c, enum condition_code code, struct slice code_text, struct slice subject,
                   struct slice detail, int64_t since_ms)
{
    ARRAY_GROW(c->list, c->n, c->capacity, 4);
    c->list[c->n++] =
        (struct condition){code, mem_strndup(code_text), mem_strndup(subject), mem_strndup(detail), since_ms};
}

[[gnu::format(printf, 4, 0)]] static void append_formatted(struct conditions *c, enum condition_code code,
                                                           const char *subject, const char *format, va_list ap)
{
    char detail[DETAIL_SIZE];
    if (vsnprintf(detail, sizeof detail, format, ap) > 0)
        append(c, code, slice_str(condition_kinds[code].code), slice_str(subject), slice_str(detail), 0);
}

void condition_add(struct conditions *c, enum condition_code code, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    append_formatted(c, code, "", format, ap);
    va_end(ap);
}

void condition_add_for(struct conditions *c, enum condition_code code, const char *subject, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    append_formatted(c, code, subject, format, ap);
    va_end(ap);
}

void condition_add_received(struct conditions *c, struct slice code, struct slice subject, struct slice detail,
                            int64_t since_ms)
{
    append(c, condition_code_find(code), code, subject, detail, since_ms);
}

void conditions_append(struct conditions *c, const struct conditions *more, const char *subject)
{
    CONDITIONS_EACH(one, more)
        append(c, one->code, slice_str(one->code_text), slice_str(one->subject[0] ? one->subject : subject),
               slice_str(one->detail), one->since_ms);
}

void conditions_close(struct conditions *c)
{
    CONDITIONS_EACH(one, c) {
        mem_free((void *)(uintptr_t)one->code_text);
        mem_free((void *)(uintptr_t)one->subject);
        mem_free((void *)(uintptr_t)one->detail);
    }
    mem_free(c->list);
    *c = (struct conditions){};
}

const struct condition *conditions_find(const struct conditions *c, enum condition_code code)
{
    CONDITIONS_EACH(one, c)
        if (one->code == code)
            return one;
    return nullptr;
}

static int64_t since_find(const struct conditions *before, const struct condition *wanted, int64_t otherwise_ms)
{
    CONDITIONS_EACH(one, before)
        if (one->since_ms && one->code == wanted->code && strcmp(one->subject, wanted->subject) == 0)
            return one->since_ms;
    return otherwise_ms;
}

void conditions_date(struct conditions *c, const struct conditions *before, int64_t now_ms)
{
    for (size_t i = 0; i < c->n; i++)
        if (!c->list[i].since_ms)
            c->list[i].since_ms = since_find(before, &c->list[i], now_ms);
}

void conditions_write(const struct conditions *c, struct buf *out)
{
    buf_put_u32(out, (uint32_t)c->n);
    CONDITIONS_EACH(one, c) {
        buf_put_bytes(out, slice_str(one->code_text));
        buf_put_bytes(out, slice_str(one->subject));
        buf_put_bytes(out, slice_str(one->detail));
        buf_put_u64(out, (uint64_t)one->since_ms);
    }
}

void conditions_read(struct reader *in, struct conditions *c)
{
    for (uint32_t n = read_u32(in); n > 0 && !in->failed; n--) {
        const struct slice code = read_bytes(in, SIZE_MAX), subject = read_bytes(in, SIZE_MAX);
        const struct slice detail = read_bytes(in, SIZE_MAX);
        condition_add_received(c, code, subject, detail, (int64_t)read_u64(in));
    }
}

struct condition_set conditions_set(const struct conditions *c)
{
    struct condition_set set = {};
    CONDITIONS_EACH(one, c)
        condition_set_add(&set, one->code);
    return set;
}

unsigned condition_set_takes(const struct condition_set *s)
{
    unsigned takes = 0;
    for (unsigned i = 0; i < CONDITION_CODES; i++)
        takes |= condition_set_has(s, (enum condition_code)i) ? condition_kinds[i].takes : 0;
    return takes;
}
