/* Encoded words (RFC 2047, language tags of RFC 2231 5). Looser than the grammar, as senders are: words count wherever
 * they stand, Q text may hold blanks, and a character may be split over adjacent words of one charset. */
#include "protocol/mime/words.h"

#include "base/hash.h"
#include "protocol/mime/charset.h"
#include "protocol/mime/text.h"

/* Opening converters is slow: a header gets this many different charsets, others stay as they are written. */
enum { WORD_CHARSETS_MAX = 8, WORD_CHARSET_NAME_MAX = 64 };

struct word {
    struct slice charset, text;
    bool base64;
    size_t n; /* with =? and ?= */
};

struct decoder {
    struct charset charsets[WORD_CHARSETS_MAX];
    struct slice names[WORD_CHARSETS_MAX]; /* into the input */
    bool known[WORD_CHARSETS_MAX];
    size_t n;
    struct charset *open; /* of the word before, when nothing but blanks came since */
    struct buf raw;
    struct buf *out;
    bool is_strict, is_local;
    bool is_delegated; /* a charset needs the delegate, which then gets the whole text */
};

/* encoded-word = "=?" charset ["*" language] "?" encoding "?" encoded-text "?=". Stops at the third '?', so that all
 * tries together are linear. */
static bool word_parse(struct slice s, struct word *w)
{
    if (s.n < 7 || s.p[0] != '=' || s.p[1] != '?')
        return false;
    struct slice rest = slice_from(s, 2);
    size_t charset_n = slice_find(slice_first(rest, WORD_CHARSET_NAME_MAX), '?');
    if (charset_n == 0 || charset_n >= WORD_CHARSET_NAME_MAX || charset_n + 2 >= rest.n || rest.p[charset_n + 2] != '?')
        return false;
    uint8_t encoding = rest.p[charset_n + 1] | 0x20;
    if (encoding != 'b' && encoding != 'q')
        return false;
    struct slice text = slice_from(rest, charset_n + 3);
    size_t text_n = slice_find(text, '?');
    if (text_n + 1 >= text.n || text.p[text_n + 1] != '=')
        return false;
    w->charset = slice_first(rest, charset_n);
    w->charset.n = slice_find(w->charset, '*');
    w->text = slice_first(text, text_n);
    w->base64 = encoding == 'b';
    w->n = 2 + charset_n + 3 + text_n + 2;
    return true;
}

/* RFC 2047 4.2 */
static void q_decode(struct slice in, struct buf *out)
{
    for (size_t i = 0; i < in.n; i++) {
        uint8_t c = in.p[i];
        if (c == '=' && in.n - i > 2 && hex_value(in.p[i + 1]) >= 0 && hex_value(in.p[i + 2]) >= 0) {
            c = (uint8_t)(hex_value(in.p[i + 1]) << 4 | hex_value(in.p[i + 2]));
            i += 2;
        } else if (c == '_') {
            c = ' ';
        }
        buf_append_byte(out, c);
    }
}

/* The converter of this name, opened once a header; NULL: unknown, or too many. */
static struct charset *charset_of(struct decoder *d, struct slice name)
{
    if (d->is_delegated)
        return NULL;
    for (size_t i = 0; i < d->n; i++)
        if (slice_ieq(d->names[i], name))
            return d->known[i] ? &d->charsets[i] : NULL;
    if (d->n == WORD_CHARSETS_MAX)
        return NULL;
    size_t i = d->n++;
    d->names[i] = name;
    d->known[i] = (d->is_local ? charset_open_local : charset_open)(&d->charsets[i], name) == 0;
    d->is_delegated |= d->charsets[i].is_delegated;
    return d->known[i] && !d->is_delegated ? &d->charsets[i] : NULL;
}

static void run_end(struct decoder *d)
{
    if (d->open)
        charset_end(d->open, d->out);
    d->open = NULL;
}

/* Removes C0 and C1 controls from the UTF-8 that follows the first `from` bytes. */
static void controls_drop(struct buf *text, size_t from)
{
    size_t n = from;
    for (size_t i = from; i < buf_len(text); i++) {
        uint8_t *p = text->base + text->start;
        if (p[i] == 0xc2 && i + 1 < buf_len(text) && p[i + 1] < 0xa0)
            i++;
        else if (p[i] >= ' ' && p[i] != 0x7f)
            p[n++] = p[i];
    }
    buf_truncate(text, n);
}

static bool word_decode(struct decoder *d, const struct word *w)
{
    struct charset *c = charset_of(d, w->charset);
    if (!c)
        return false;
    if (d->open != c)
        run_end(d);
    buf_clear(&d->raw);
    if (w->base64)
        text_decode_base64(w->text, &d->raw);
    else
        q_decode(w->text, &d->raw);
    size_t before = buf_len(d->out);
    charset_feed(c, buf_slice(&d->raw), d->out);
    if (d->is_strict)
        controls_drop(d->out, before);
    d->open = c;
    return true;
}

/* Unencoded 8-bit text is UTF-8 (RFC 6532) or, from older software, mostly windows-1252. */
static void raw_write(struct slice text, struct buf *out)
{
    struct charset c;
    charset_open(&c, slice_make(NULL, 0));
    charset_feed(&c, text, out);
    charset_end(&c, out);
    charset_close(&c);
}

/* What is not encoded. ISO-2022-JP says by itself what it is, and old programs send it so. */
static void plain_write(struct decoder *d, struct slice text)
{
    size_t at = slice_find(text, 0x1b);
    struct charset *c = at + 1 < text.n && text.p[at + 1] == '$' ? charset_of(d, SLICE_LITERAL("iso-2022-jp")) : NULL;
    raw_write(c ? slice_first(text, at) : text, d->out);
    if (!c)
        return;
    charset_feed(c, slice_from(text, at), d->out);
    charset_end(c, d->out);
}

static bool is_gap(struct slice s)
{
    return slice_span(s, " \t\r\n") == s.n;
}

/* The next "=?" at or behind `at`, or the end. */
static size_t word_find(struct slice in, size_t at)
{
    while (at < in.n) {
        size_t equals = at + slice_find(slice_from(in, at), '=');
        if (equals + 1 < in.n && in.p[equals + 1] == '?')
            return equals;
        at = equals + 1;
    }
    return in.n;
}

/* RFC 2047 section 5, for the n bytes at `at`. */
static bool is_set_off(struct slice in, size_t at, size_t n)
{
    struct slice word = slice_make(in.p + at, n), after = slice_first(slice_from(in, at + n), 1);
    return (at == 0 || is_gap(slice_make(word.p - 1, 1)) || word.p[-1] == '(') &&
           (is_gap(after) || after.p[0] == ')') && slice_find(word, ' ') == n && slice_find(word, '\t') == n;
}

static void words_decode(struct slice in, bool is_strict, bool is_local, struct buf *out)
{
    struct decoder d = {.out = out, .is_strict = is_strict, .is_local = is_local};
    const size_t start = buf_len(out);
    size_t done = 0; /* written up to here */
    for (size_t at = word_find(in, 0); at < in.n;) {
        struct word w;
        struct slice before = slice_make(in.p + done, at - done);
        if (!word_parse(slice_from(in, at), &w) || (is_strict && !is_set_off(in, at, w.n))) {
            at = word_find(in, at + 1);
            continue;
        }
        if (!d.open || !is_gap(before)) { /* blanks between two words are dropped (RFC 2047 6.2) */
            run_end(&d);
            plain_write(&d, before);
            done = at;
        }
        if (word_decode(&d, &w))
            done = at + w.n;
        at = word_find(in, at + w.n);
    }
    run_end(&d);
    plain_write(&d, slice_from(in, done));
    for (size_t i = 0; i < d.n; i++)
        if (d.known[i])
            charset_close(&d.charsets[i]);
    buf_close(&d.raw);
    if (d.is_delegated) {
        buf_truncate(out, start);
        charset_delegate->words(in, is_strict, out);
    }
}

void text_decode_words(struct slice in, struct buf *out)
{
    words_decode(in, false, false, out);
}

void words_decode_strict(struct slice in, struct buf *out)
{
    words_decode(in, true, false, out);
}

void words_decode_local(struct slice in, bool is_strict, struct buf *out)
{
    words_decode(in, is_strict, true, out);
}
