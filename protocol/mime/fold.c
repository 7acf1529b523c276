#include "protocol/mime/fold.h"

#include "base/text.h"
#include "protocol/mime/address.h"
#include "protocol/mime/text.h"

/* Places to fold, best first. Not every parser unfolds a quoted string. */
enum place { AT_BLANK, AT_QUOTED_BLANK, AT_SEPARATOR, AT_CHARACTER, AT_BYTE, PLACES };

/* The kind of place before p[0]; p[-1] is not blank. */
static enum place place_of(const uint8_t *p, bool quoted)
{
    if (ascii_is_blank(p[0]))
        return quoted ? AT_QUOTED_BLANK : AT_BLANK;
    if (!quoted && (p[-1] == ',' || p[-1] == ';' || ((p[-1] == '>' || p[-1] == '"') && p[0] == '<')))
        return AT_SEPARATOR;
    return (p[0] & 0xc0) != 0x80 ? AT_CHARACTER : AT_BYTE;
}

/* The last of the best places up to `room`. text is longer than that, and its first or second byte is not blank. *quoted says whether
 * text starts inside a quoted string, and on return whether the rest does. */
static size_t place_find(struct slice text, size_t room, bool *quoted)
{
    size_t last[PLACES] = {0};
    bool quoted_at[PLACES] = {0}, escaped = false;

    for (size_t i = 1; i <= room; i++) {
        uint8_t before = text.p[i - 1];
        *quoted ^= before == '"' && !escaped;
        escaped = before == '\\' && !escaped;
        if (ascii_is_blank(before) ||
            (escaped && !ascii_is_blank(text.p[i]))) /* an inserted space would take the backslash */
            continue;
        enum place place = place_of(text.p + i, *quoted);
        last[place] = i;
        quoted_at[place] = *quoted;
    }
    size_t best = 0;
    while (best < AT_BYTE && last[best] == 0)
        best++;
    *quoted = quoted_at[best];
    return last[best];
}

/* text: one line without its end. */
static void line_fold(struct slice text, struct buf *out)
{
    size_t room = MIME_LINE_MAX;
    bool quoted = false;

    while (text.n > 0 && ascii_is_blank(text.p[text.n - 1]) && text.n > MIME_LINE_MAX)
        text.n--;
    for (;;) {
        size_t blanks = slice_span(text, " \t");
        if (text.n > room && blanks > MIME_LINE_MAX / 2)
            text = slice_from(text, blanks - 1);
        if (text.n <= room)
            break;
        size_t n = place_find(text, room, &quoted);
        buf_append(out, text.p, n);
        text = slice_from(text, n);
        buf_append_str(out, ascii_is_blank(text.p[0]) ? "\r\n" : "\r\n ");
        room = ascii_is_blank(text.p[0]) ? MIME_LINE_MAX : MIME_LINE_MAX - 1;
    }
    buf_append_slice(out, text);
}

static void field_fold(struct slice field, struct buf *out)
{
    while (field.n > 0) {
        struct slice line = slice_take(&field, slice_find(field, '\n') + 1), text = line;
        text.n -= text.p[text.n - 1] == '\n';
        text.n -= text.n > 0 && text.p[text.n - 1] == '\r';
        line_fold(text, out);
        buf_append_slice(out, slice_from(line, text.n));
    }
}

static bool names_author(struct slice name)
{
    (void)slice_iskip(&name, "Resent-");
    return slice_ieq(name, SLICE_LITERAL("From")) || slice_ieq(name, SLICE_LITERAL("Sender"));
}

static bool address_append(void *arg, const struct mime_address *a)
{
    struct buf *out = arg;

    buf_printf(out, "%d %zu %zu ", (int)a->kind, a->mailbox.n, a->host.n);
    buf_append_slice(out, a->mailbox);
    buf_append_slice(out, a->host);
    return true;
}

/* Appends a form for comparison: the field's addresses without display names, and whether they are unambiguous. */
static void addresses_describe(struct slice field, struct buf *out)
{
    AUTO_BUF value = {};

    header_unfold(slice_from(field, slice_find(field, ':') + 1), &value);
    bool is_clear = mime_address_each(buf_slice(&value), address_append, out);
    buf_append_byte(out, is_clear);
}

/* The sender rules have checked these addresses and DKIM will sign them, so the field stays long if folding changes them. */
static void author_field_fold(struct slice field, struct buf *out)
{
    AUTO_BUF folded = {}, before = {}, after = {};

    field_fold(field, &folded);
    addresses_describe(field, &before);
    addresses_describe(buf_slice(&folded), &after);
    buf_append_slice(out, slice_eq(buf_slice(&before), buf_slice(&after)) ? buf_slice(&folded) : field);
}

void header_fold(struct slice header, struct buf *out)
{
    struct header_field field;
    size_t done = 0;

    for (size_t at = 0; header_next(header, &at, &field);) {
        size_t value_at = slice_find(field.line, ':') + 1;
        if (field.line.n <= MIME_LINE_MAX || value_at > MIME_LINE_MAX || slice_istarts(field.name, SLICE_LITERAL("--")))
            continue;
        buf_append(out, header.p + done, at - field.line.n - done);
        if (names_author(field.name))
            author_field_fold(field.line, out);
        else
            field_fold(field.line, out);
        done = at;
    }
    buf_append_slice(out, slice_from(header, done));
}
