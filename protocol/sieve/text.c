/* Small operations on the strings of Sieve scripts, shared by the compiler and the interpreter. */
#include "protocol/sieve/script.h"

#include "base/escape.h"
#include "base/hash.h"

#include <stdio.h>

struct slice sieve_text_cut(struct slice text, size_t max)
{
    if (text.n <= max)
        return text;
    size_t n = max;
    while (n > 0 && max - n < 3 && utf8_is_continuation(text.p[n]))
        n--;
    return slice_first(text, n);
}

void sieve_error_format(struct sieve_error *error_r, struct sieve_position at, const char *format, va_list args)
{
    char raw[2 * sizeof error_r->text];
    vsnprintf(raw, sizeof raw, format, args);
    AUTO_BUF escaped = {};
    escape_text(slice_str(raw), ESCAPE_LINE, &escaped);
    struct slice text = sieve_text_cut(buf_slice(&escaped), sizeof error_r->text - 1);
    *error_r = (struct sieve_error){.line = at.line, .column = at.column};
    if (text.n > 0)
        memcpy(error_r->text, text.p, text.n);
}

bool sieve_text_is_atom(struct slice text)
{
    return text.n > 0 && slice_is_visible(text, "(){%*\"\\]");
}

struct slice sieve_word_take(struct slice *text)
{
    slice_take(text, slice_span(*text, " "));
    return slice_take(text, slice_find(*text, ' '));
}

void sieve_text_hash(const struct slice *texts, size_t count, uint8_t hash_r[SIEVE_HASH_SIZE])
{
    struct body_hasher hasher = {0};
    for (size_t i = 0; i < count; i++) {
        uint8_t length[4];
        put_le32(length, (uint32_t)texts[i].n);
        body_hasher_feed(&hasher, slice_make(length, sizeof length));
        body_hasher_feed(&hasher, texts[i]);
    }
    struct body_hash hash = body_hasher_end(&hasher);
    memcpy(hash_r, hash.b, SIEVE_HASH_SIZE);
}

void sieve_quote(struct buf *out, struct slice text)
{
    buf_append_byte(out, '"');
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        if (c == '"' || c == '\\')
            buf_append_byte(out, '\\');
        /* A quoted string cannot hold NUL or a bare CR. */
        bool bare_cr = c == '\r' && (i + 1 == text.n || text.p[i + 1] != '\n');
        buf_append_byte(out, c == 0 || bare_cr ? ' ' : c);
    }
    buf_append_byte(out, '"');
}
