#include "ctl/source/mbox_text.h"

#include "base/text.h"
#include "ctl/source/line_ends.h"

enum { HASH_STEP = 1 << 15 };

/* With its LF. */
static struct slice line_take(struct slice *rest)
{
    return slice_take(rest, slice_find(*rest, '\n') + 1);
}

static struct slice unquoted(struct slice line)
{
    size_t quotes = slice_span(line, ">");
    return quotes && line.n > quotes + 5 && memcmp(line.p + quotes, "From ", 5) == 0 ? slice_from(line, 1) : line;
}

void mbox_text_unquote(struct buf *text)
{
    struct slice rest = buf_slice(text);
    size_t n = 0;
    if (rest.n == 0 || !memmem(rest.p, rest.n, ">From ", 6))
        return;
    while (rest.n) {
        struct slice line = unquoted(line_take(&rest));
        memmove(text->base + text->start + n, line.p, line.n);
        n += line.n;
    }
    buf_truncate(text, n);
}

/* Those releases removed only the first line of these fields, and always unquoted. */
static bool was_removed(struct slice line)
{
    return words_have("X-IMAPbase: X-IMAP: X-UID: Status: X-Status: X-Keywords:",
                      slice_first(line, slice_find(line, ':') + 1));
}

struct body_hash mbox_text_earlier_hash(struct slice text)
{
    struct body_hasher hasher = {0};
    AUTO_BUF lines = {};
    for (bool in_header = true; text.n;) {
        struct slice line = line_take(&text);
        in_header = in_header && !slice_eq(line, SLICE_LITERAL("\n")) && !slice_eq(line, SLICE_LITERAL("\r\n"));
        if (!in_header || !was_removed(line))
            line_ends_convert_text(unquoted(line), &lines);
        if (buf_len(&lines) >= HASH_STEP || text.n == 0) {
            body_hasher_feed(&hasher, buf_slice(&lines));
            buf_truncate(&lines, 0);
        }
    }
    return body_hasher_end(&hasher);
}
