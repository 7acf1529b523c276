#include "protocol/mime/compose.h"

#include "base/base64.h"
#include "base/percent.h"
#include "base/text.h"
#include "base/utf8.h"
#include "protocol/mime/fold.h"
#include "protocol/mime/idn.h"
#include "protocol/mime/quoted_printable.h"

enum {
    FOLD_AT = 76,       /* columns (RFC 2047 2) */
    TOKEN_MAX = 900,    /* bytes that stay on one line */
    ENCODED_BYTES = 39, /* in one encoded word, which then has 64 characters */
    DISPLAY_NAME_MAX = 256,
    QUOTED_MAX = 256,   /* bytes of text in a quoted string, which then is no longer than TOKEN_MAX */
    SECTION_BYTES = 18, /* in one section of a parameter, which then has at most 54 characters */
};

/* The length of the longest prefix of at most max bytes that does not end inside a character. */
static size_t whole_characters(struct slice text, size_t max)
{
    size_t n = text.n < max ? text.n : max;
    for (int i = 0; i < 3 && n > 0 && n < text.n && (text.p[n] & 0xc0) == 0x80; i++)
        n--;
    return n;
}

void mime_line_write(struct slice text, size_t max, struct buf *out)
{
    size_t from = buf_len(out), gap = 0; /* gap: bytes of white space before i */
    bool broken = false;

    text.n = whole_characters(text, max);
    for (size_t i = 0; i < text.n;) {
        int32_t code = 0;
        int step = utf8_step(text.p + i, text.n - i, &code);
        if (step > 0 && (code <= ' ' || code == 0x7f)) {
            // NOLINTNEXTLINE(clang-analyzer-core.NullDereference): a slice without a pointer is empty
            broken |= !ascii_is_blank(text.p[i++]);
            gap++;
            continue;
        }
        if (buf_len(out) > from)
            buf_append_slice(out, broken ? SLICE_LITERAL(" ") : slice_make(text.p + i - gap, gap));
        gap = 0;
        broken = false;
        if (step > 0)
            buf_append(out, text.p + i, (size_t)step);
        else
            utf8_append_replacement(out);
        i += step > 0 ? (size_t)step : 1;
    }
}

bool mime_is_dot_atom(struct slice s)
{
    for (size_t i = 0; i < s.n; i++) {
        uint8_t c = s.p[i];
        if (c <= ' ' || c == 0x7f || strchr("()<>[]:;@\\,\"", c))
            return false;
        if (c == '.' && (i == 0 || i + 1 == s.n || s.p[i - 1] == '.'))
            return false;
    }
    return s.n > 0;
}

void mime_addr_spec_write(struct slice local, struct slice domain, struct buf *out)
{
    if (mime_is_dot_atom(local))
        buf_append_slice(out, local);
    else
        buf_append_quoted(out, local);
    buf_append_byte(out, '@');
    buf_append_slice(out, domain);
}

/* ---- fields ---- */

/* A word with the blanks before it. */
static struct slice token_first(struct slice line)
{
    size_t blanks = slice_span(line, " \t");
    return slice_first(line, blanks + slice_cspan(slice_from(line, blanks), " \t"));
}

/* line: from mime_line_write. Folds only before a blank, unless a token is too long for any line. */
static void folded_write(struct slice name, struct slice line, struct buf *out)
{
    size_t column = name.n + 2;

    buf_append_slice(out, name);
    buf_append_str(out, ": ");
    for (bool first = true; line.n > 0; first = false) {
        struct slice token = token_first(line);
        if (token.n > TOKEN_MAX && ascii_is_blank(token.p[1])) {
            line = slice_from(line, token.n - slice_trim(token).n - 1);
            token = token_first(line);
        }
        token.n = whole_characters(token, TOKEN_MAX);
        if (column + token.n > (first ? MIME_LINE_MAX : FOLD_AT)) {
            buf_append_str(out, ascii_is_blank(token.p[0]) ? "\r\n" : "\r\n ");
            column = !ascii_is_blank(token.p[0]);
        }
        buf_append_slice(out, token);
        column += token.n;
        line = slice_from(line, token.n);
    }
    buf_append_str(out, "\r\n");
}

static void encoded_words_write(struct slice text, struct buf *out)
{
    while (text.n > 0) {
        size_t n = whole_characters(text, ENCODED_BYTES);
        buf_append_str(out, "=?utf-8?B?");
        base64_encode(slice_first(text, n), out);
        text = slice_from(text, n);
        buf_append_str(out, text.n > 0 ? "?= " : "?=");
    }
}

/* Text that looks like an encoded word is encoded too, so that it reads back as it was written. */
static bool needs_encoding(struct slice s)
{
    return s.n >= TOKEN_MAX || !idn_is_ascii(s) || (s.n > 0 && memmem(s.p, s.n, "=?", 2));
}

/* Encodes from the first token that needs it to the last, which leaves the address of `Jö <a@b>` readable. */
static void text_encode(struct slice line, struct buf *out)
{
    size_t from = line.n, end = line.n;

    for (size_t at = 0; at < line.n;) {
        struct slice token = token_first(slice_from(line, at));
        if (needs_encoding(token)) {
            from = from < line.n ? from : at + (at > 0);
            end = at + token.n;
        }
        at += token.n;
    }
    buf_append_slice(out, slice_first(line, from));
    encoded_words_write(slice_from(slice_first(line, end), from), out);
    buf_append_slice(out, slice_from(line, end));
}

void mime_text_field_write(struct slice name, struct slice text, struct buf *out)
{
    AUTO_BUF line = {}, encoded = {};

    mime_line_write(text, SIZE_MAX, &line);
    text_encode(buf_slice(&line), &encoded);
    folded_write(name, buf_slice(&encoded), out);
}

void mime_raw_field_write(struct slice name, struct slice value, struct buf *out)
{
    AUTO_BUF line = {};

    mime_line_write(value, SIZE_MAX, &line);
    folded_write(name, buf_slice(&line), out);
}

void mime_phrase_write(struct slice text, struct buf *out)
{
    AUTO_BUF line = {};

    mime_line_write(text, SIZE_MAX, &line);
    if (buf_len(&line) > QUOTED_MAX || needs_encoding(buf_slice(&line)))
        encoded_words_write(buf_slice(&line), out);
    else if (buf_len(&line) > 0)
        buf_append_quoted(out, buf_slice(&line));
}

static void param_name_write(struct slice name, struct buf *out)
{
    buf_append_str(out, ";\r\n ");
    buf_append_slice(out, name);
}

/* RFC 2231 3 and 4. Some readers decode each section by itself, so none ends inside a character. */
static void sections_write(struct slice name, struct slice text, struct buf *out)
{
    for (unsigned i = 0; text.n > 0; i++) {
        size_t n = whole_characters(text, SECTION_BYTES);
        param_name_write(name, out);
        if (i > 0 || n < text.n)
            buf_printf(out, "*%u", i);
        buf_append_str(out, i == 0 ? "*=utf-8''" : "*=");
        percent_encode(slice_first(text, n), PERCENT_UNRESERVED, out);
        text = slice_from(text, n);
    }
}

void mime_param_write(struct slice name, struct slice text, struct buf *out)
{
    AUTO_BUF line = {};

    mime_line_write(text, SIZE_MAX, &line);
    if (buf_len(&line) > QUOTED_MAX || needs_encoding(buf_slice(&line))) {
        sections_write(name, buf_slice(&line), out);
    } else {
        param_name_write(name, out);
        buf_append_byte(out, '=');
        buf_append_quoted(out, buf_slice(&line));
    }
}

void mime_mailbox_field_write(struct slice name, struct slice display_name, struct slice address, struct buf *out)
{
    AUTO_BUF line = {}, value = {};

    mime_line_write(display_name, DISPLAY_NAME_MAX, &line);
    mime_phrase_write(buf_slice(&line), &value);
    buf_append_str(&value, " <");
    idn_ascii_write(address, &value); /* U-labels would make the message need SMTPUTF8 */
    buf_append_byte(&value, '>');
    mime_raw_field_write(name, buf_slice(&value), out);
}

/* ---- bodies ---- */

void mime_lines_write(struct slice text, struct buf *out)
{
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        bool line_end = c == '\r' || c == '\n';
        i += c == '\r' && i + 1 < text.n && text.p[i + 1] == '\n';
        if (!line_end)
            buf_append_byte(out, c ? c : ' ');
        if (line_end || i + 1 == text.n)
            buf_append_str(out, "\r\n");
    }
}

static bool is_plain(struct slice lines)
{
    for (size_t n; lines.n > 0; lines = slice_from(lines, n + 1)) {
        n = slice_find(lines, '\n');
        if (n > MIME_LINE_MAX || !idn_is_ascii(slice_first(lines, n)) || slice_istarts(lines, SLICE_LITERAL("--")))
            return false;
    }
    return true;
}

void mime_text_part_write(struct slice text, struct buf *out)
{
    AUTO_BUF lines = {};
    struct qp_encoder encoder = {0};

    mime_lines_write(text, &lines);
    bool plain = is_plain(buf_slice(&lines));
    buf_printf(out, "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: %s\r\n\r\n",
               plain ? "7bit" : "quoted-printable");
    if (plain) {
        buf_append_slice(out, buf_slice(&lines));
    } else {
        qp_encoder_feed(&encoder, buf_slice(&lines), out);
        qp_encoder_end(&encoder, true, out);
    }
}
