#include "protocol/mime/quote.h"

#include "base/utf8.h"

/* Long strings go as literals: clients have limits on lines. */
enum { QUOTED_MAX = 4096 };

static bool is_quotable(struct slice s, bool utf8)
{
    bool eight_bit = false;
    if (s.n > QUOTED_MAX)
        return false;
    for (size_t i = 0; i < s.n; i++) {
        if (s.p[i] == 0 || s.p[i] == '\r' || s.p[i] == '\n')
            return false;
        eight_bit |= s.p[i] >= 0x80;
    }
    return !eight_bit || (utf8 && utf8_valid(s));
}

void imap_write_string(struct buf *out, bool utf8, struct slice s)
{
    if (is_quotable(s, utf8)) {
        buf_append_quoted(out, s);
        return;
    }
    buf_append_byte(out, '{');
    buf_append_u64(out, s.n);
    buf_append_str(out, "}\r\n");
    imap_write_octets(out, s);
}

void imap_write_octets(struct buf *out, struct slice s)
{
    if (s.n == 0) /* out may have no memory yet */
        return;
    buf_append_slice(out, s);
    uint8_t *end = out->base + out->end, *at = end - s.n;
    while ((at = memchr(at, 0, (size_t)(end - at))) != NULL)
        *at = 0x80;
}

size_t comment_end(struct slice s, size_t at)
{
    unsigned depth = 0;
    for (; at < s.n; at++) {
        if (s.p[at] == '\\')
            at++;
        else if (s.p[at] == '(')
            depth++;
        else if (s.p[at] == ')' && --depth == 0)
            return at + 1;
    }
    return s.n;
}
