/* Escaping of TEXT values (RFC 5545 3.3.11, RFC 6350 3.4). Pure. */
#include "base/utf8.h"
#include "protocol/ical/internal.h"
#include "protocol/mime/text.h"

void ical_encode(struct slice text, const char *special, char mark, const char *codes, struct buf *out)
{
    for (int n; text.n > 0; text = slice_from(text, n > 0 ? (size_t)n : 1)) {
        int32_t c = 0;
        n = utf8_step(text.p, text.n, &c);
        if (c == '\r' && (text.n == 1 || text.p[1] != '\n'))
            c = '\n';
        const char *found = c > 0 && c < 0x80 ? strchr(special, c) : NULL;
        if (n <= 0 || c == 0xfffe || c == 0xffff)
            utf8_append_replacement(out);
        else if (found)
            buf_append(out, (char[]){mark, codes[found - special]}, 2);
        else if (c == '\t' || (c >= ' ' && c != 0x7f))
            buf_append(out, text.p, (size_t)n);
    }
}

struct slice ical_decode(struct arena *a, struct slice text, const char *special, char mark, const char *codes)
{
    if (slice_find(text, (uint8_t)mark) == text.n)
        return text;
    uint8_t *out = arena_alloc(a, text.n);
    size_t n = 0;
    for (size_t i = 0; i < text.n; i++) {
        const char *found =
            text.p[i] == (uint8_t)mark && i + 1 < text.n && text.p[i + 1] ? strchr(codes, text.p[i + 1]) : NULL;
        out[n++] = found ? (uint8_t)special[found - codes] : text.p[i];
        i += found != NULL;
    }
    return slice_make(out, n);
}

void ical_escape(struct slice text, struct buf *out)
{
    ical_encode(text, "\\;,\n", '\\', "\\;,n", out);
}

/* Google and Apple also escape colons and quotes. */
struct slice ical_unescape(struct arena *a, struct slice value)
{
    return ical_decode(a, value, "\\;,\n\n:\"", '\\', "\\;,nN:\"");
}

bool ical_is_quoted_printable(const struct ical_node *property)
{
    return ical_param_is(property, "ENCODING", "QUOTED-PRINTABLE");
}

struct slice ical_text(const struct ical_node *property)
{
    struct buf decoded = {0};
    if (!property)
        return slice_make(NULL, 0);
    struct slice text = ical_unescape(property->arena, property->value);
    if (!ical_is_quoted_printable(property))
        return text;
    text_decode_quoted_printable(text, &decoded);
    return arena_take(property->arena, &decoded);
}

struct slice ical_split(struct slice *rest, uint8_t separator)
{
    size_t n = 0;
    while (n < rest->n && rest->p[n] != separator)
        n += rest->p[n] == '\\' ? 2 : 1;
    struct slice part = slice_first(*rest, n);
    *rest = slice_from(*rest, n + 1);
    return part;
}

size_t ical_folded_character(struct slice text, char character_r[5])
{
    int32_t c = 0;
    memset(character_r, 0, 5);
    for (size_t at = 0, n = 0; at < text.n && n < 4;) {
        character_r[n++] = (char)text.p[at++];
        if (utf8_step((const uint8_t *)character_r, n, &c) > 0)
            return c >= 0x80 && c != 0xfffe && c != 0xffff ? at : 0;
        struct slice fold = slice_from(text, at + (at < text.n && text.p[at] == '\r'));
        if (slice_istarts(fold, SLICE_LITERAL("\n ")) || slice_istarts(fold, SLICE_LITERAL("\n\t")))
            at = text.n - fold.n + 2;
    }
    return 0;
}
