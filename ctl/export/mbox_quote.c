/* A run of ">" or of prefixes may have any length, so it is passed on, and the additional one is inserted after it. */
#include "ctl/export/mbox_quote.h"

#include "base/text.h"
#include "ctl/source/export_marks.h"

enum { LOOKAHEAD = 32 };

/* Writes what must be inserted before `rest`, and returns how many of its bytes follow unchanged. */
static size_t line_start_take(struct mbox_quoter *q, struct slice rest, struct buf *out)
{
    bool may_quote = q->state != MBOX_AFTER_PREFIX, may_prefix = !q->in_body && q->state != MBOX_AFTER_QUOTE;
    if (may_quote && rest.p[0] == '>') {
        q->state = MBOX_AFTER_QUOTE;
        return 1;
    }
    if (may_prefix && slice_starts(rest, slice_str(EXPORT_FIELD_PREFIX))) {
        q->state = MBOX_AFTER_PREFIX;
        return strlen(EXPORT_FIELD_PREFIX);
    }
    bool is_start = q->state == MBOX_LINE_START;
    bool has_bom =
        is_start && slice_starts(rest, SLICE_LITERAL("\357\273\277From")); /* a separator in concatenated files */
    if (has_bom || (may_quote && slice_starts(rest, SLICE_LITERAL("From "))))
        buf_append_byte(out, '>');
    else if (may_prefix && export_field_is_reserved(rest))
        buf_append_str(out, EXPORT_FIELD_PREFIX);
    q->is_altered |= has_bom;
    q->in_body |= is_start && (slice_starts(rest, SLICE_LITERAL("\n")) || slice_starts(rest, SLICE_LITERAL("\r\n")));
    q->state = MBOX_IN_LINE;
    return 0;
}

static void pending_convert(struct mbox_quoter *q, size_t lookahead, struct buf *out)
{
    struct slice rest = buf_slice(&q->pending);
    while (rest.n && (q->state == MBOX_IN_LINE || rest.n >= lookahead)) {
        size_t n = 0;
        if (q->state == MBOX_IN_LINE) {
            n = slice_find(rest, '\n') + 1;
            q->state = n <= rest.n ? MBOX_LINE_START : MBOX_IN_LINE;
        } else {
            n = line_start_take(q, rest, out);
        }
        buf_append_slice(out, slice_first(rest, n));
        rest = slice_from(rest, n);
    }
    buf_consume(&q->pending, buf_len(&q->pending) - rest.n);
}

void mbox_quoter_feed(struct mbox_quoter *q, struct slice in, struct buf *out)
{
    buf_append_slice(&q->pending, in);
    pending_convert(q, LOOKAHEAD, out);
}

bool mbox_quoter_end(struct mbox_quoter *q, struct buf *out)
{
    pending_convert(q, 0, out);
    bool is_exact = !q->is_altered && q->state == MBOX_LINE_START;
    buf_append_str(out, q->state == MBOX_LINE_START ? "\n" : "\r\n\n");
    buf_close(&q->pending);
    *q = (struct mbox_quoter){0};
    return is_exact;
}
