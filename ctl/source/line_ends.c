#include "ctl/source/line_ends.h"

#include "protocol/mime/repair.h"

void line_ends_convert_text(struct slice text, struct buf *out)
{
    while (text.n) {
        size_t n = slice_find(text, '\n');
        buf_append(out, text.p, n);
        if (n == text.n)
            return;
        if (n == 0 || text.p[n - 1] != '\r')
            buf_append_byte(out, '\r');
        buf_append_byte(out, '\n');
        text = slice_from(text, n + 1);
    }
}

static void crs_convert(struct slice text, struct buf *out)
{
    while (text.n) {
        size_t n = slice_find(text, '\r');
        buf_append(out, text.p, n);
        if (n < text.n)
            buf_append_str(out, "\r\n");
        text = slice_from(text, n + 1);
    }
}

/* False only if plain conversion is certain to be right. */
static bool may_be_binary(struct slice message)
{
    struct slice field = SLICE_LITERAL("Content-Transfer-Encoding");
    size_t first = slice_find(message, '\n');
    bool is_crlf = first > 0 && message.p[first - 1] == '\r', in_field = false;
    if (slice_find(message, 0) < message.n)
        return true;
    while (message.n) {
        struct slice line = slice_take(&message, slice_find(message, '\n') + 1);
        if (is_crlf && line.p[line.n - 1] == '\n' && (line.n == 1 || line.p[line.n - 2] != '\r'))
            return true;
        in_field = line.p[0] == ' ' || line.p[0] == '\t' ? in_field : slice_istarts(line, field);
        for (size_t at = 0; in_field && at < line.n; at++)
            if (slice_istarts(slice_from(line, at), SLICE_LITERAL("binary")))
                return true;
    }
    return false;
}

static void mime_convert(struct slice message, struct buf *out)
{
    struct mime_binary_scanner *scanner = mime_binary_scanner_new(0);
    struct mime_repair repair;
    mime_repair_init(&repair, 0, scanner);
    mime_repair_feed(&repair, message, out);
    mime_repair_end(&repair, out);
    mime_repair_close(&repair);
    mime_binary_scanner_free(&scanner);
}

/* All other repairs are left to the node, which recognizes mail imported by earlier releases by its unrepaired text. */
void line_ends_convert(struct slice message, struct buf *out)
{
    if (slice_find(message, '\n') == message.n)
        crs_convert(message, out);
    else if (may_be_binary(message))
        mime_convert(message, out);
    else
        line_ends_convert_text(message, out);
}

static bool is_bare_lf(const uint8_t *text, size_t at)
{
    return text[at] == '\n' && (at == 0 || text[at - 1] != '\r');
}

void line_ends_convert_in_place(struct buf *message)
{
    struct slice text = buf_slice(message);
    size_t missing = 0;
    if (!text.p)
        return;
    bool has_lf = slice_find(text, '\n') < text.n;
    if (!has_lf || may_be_binary(text)) {
        struct buf out = {0};
        buf_reserve(&out, text.n + text.n / 8); /* growing would hold a third copy */
        if (has_lf)
            mime_convert(text, &out);
        else
            crs_convert(text, &out);
        buf_close(message);
        *message = out;
        return;
    }
    for (size_t at = 0; (at += slice_find(slice_from(text, at), '\n')) < text.n; at++)
        missing += is_bare_lf(text.p, at);
    uint8_t *p = buf_reserve(message, missing) - text.n;
    buf_commit(message, missing);
    for (size_t at = text.n; missing > 0;) {
        at--;
        p[at + missing] = p[at];
        if (is_bare_lf(p, at))
            p[at + --missing] = '\r';
    }
}
