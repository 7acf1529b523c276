/* The encoded-character extension (RFC 5228 2.4.2.4). A sequence with wrong syntax stays as it is. */
#include "protocol/sieve/compiler.h"

#include "base/hash.h"

#include <utf8proc.h>

enum { CODE_POINT_MAX = 0x10ffff };

/* Decodes the numbers after "${hex:" or "${unicode:". Returns the length up to and including "}", or 0. */
static size_t sequence_decode(struct slice in, bool unicode, struct buf *out, bool *invalid_r)
{
    size_t at = 0;
    for (bool first = true;; first = false) {
        at += slice_span(slice_from(in, at), " \t\r\n");
        if (at < in.n && in.p[at] == '}')
            return first ? 0 : at + 1;
        size_t from = at;
        int32_t value = 0;
        for (; at < in.n && hex_value(in.p[at]) >= 0; at++)
            value = value > CODE_POINT_MAX ? value : value * 16 + hex_value(in.p[at]);
        if (at == from || (!unicode && at - from > 2))
            return 0;
        if (!unicode)
            buf_append_byte(out, (uint8_t)value);
        else if (utf8proc_codepoint_valid(value))
            buf_commit(out, (size_t)utf8proc_encode_char(value, buf_reserve(out, 4)));
        else
            *invalid_r = true;
    }
}

bool sieve_encoded_characters_decode(struct sieve_compiler *c, struct sieve_position at, struct slice *text)
{
    const struct slice hex = SLICE_LITERAL("${hex:"), unicode = SLICE_LITERAL("${unicode:");
    if (slice_find(*text, '$') == text->n)
        return true;
    AUTO_BUF out = {};
    bool invalid = false;
    for (struct slice rest = *text; rest.n > 0 && !invalid;) {
        size_t prefix = slice_istarts(rest, hex) ? hex.n : slice_istarts(rest, unicode) ? unicode.n : 0;
        size_t before = buf_len(&out);
        size_t n = prefix ? sequence_decode(slice_from(rest, prefix), prefix == unicode.n, &out, &invalid) : 0;
        if (n == 0) {
            invalid = false;
            buf_truncate(&out, before);
            buf_append_byte(&out, rest.p[0]);
        }
        rest = slice_from(rest, n ? prefix + n : 1);
    }
    *text = arena_copy(&c->temporary, buf_slice(&out));
    return !invalid || sieve_compile_fail(c, at, "${unicode:...} must be in the range 0-D7FF or E000-10FFFF");
}
