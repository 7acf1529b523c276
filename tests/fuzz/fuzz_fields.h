/* For targets whose input has several parts, and for those that write mail. */
#ifndef FUZZ_FIELDS_H
#define FUZZ_FIELDS_H

#include "base/mem.h"
#include "protocol/mime/fold.h"
#include "protocol/mime/repair.h"
#include "protocol/mime/text.h"
#include "tests/fuzz/fuzz.h"

/* Takes the bytes up to the separator off the input. They are copied, so that a read beyond them is reported. */
static inline struct slice fuzz_field_take(struct slice *in, uint8_t separator, struct arena *a)
{
    struct slice field = slice_first(*in, slice_find(*in, separator));
    *in = slice_from(*in, field.n + 1);
    return arena_copy(a, field);
}

/* The message as an SMTP session passes it on. */
static inline struct slice fuzz_message_repair(struct slice in, struct arena *a)
{
    struct mime_repair repair;
    struct buf out = {0};
    mime_repair_init(&repair, MIME_REPAIR_TRANSIT, NULL);
    mime_repair_feed(&repair, in, &out);
    mime_repair_end(&repair, &out);
    mime_repair_close(&repair);
    struct slice message = arena_copy(a, buf_slice(&out));
    buf_close(&out);
    return message;
}

static inline unsigned fuzz_fields_count(struct slice header, const char *name)
{
    struct header_field field;
    unsigned n = 0;
    for (size_t at = 0; header_next(header, &at, &field);)
        n += slice_ieq(field.name, slice_str(name));
    return n;
}

/* Every line ends with CRLF, has no other CR, LF or NUL, and is short enough (RFC 5322 2.1.1). */
static inline void fuzz_lines_check(struct slice text)
{
    ENSURE(slice_find(text, 0) == text.n);
    while (text.n > 0) {
        size_t n = slice_find(text, '\r');
        ENSURE(n + 1 < text.n && slice_find(text, '\n') == n + 1);
        ENSURE(n <= MIME_LINE_MAX);
        text = slice_from(text, n + 2);
    }
}

#endif
