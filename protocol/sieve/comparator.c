/* The comparators i;octet, i;ascii-casemap, i;ascii-numeric (RFC 4790 9) and i;unicode-casemap (RFC 5051). */
#include "protocol/sieve/key.h"

#include "base/utf8.h"

#include <utf8proc.h>

enum { DECOMPOSITION_MAX = 18, FOLDED_MAX = 4 * DECOMPOSITION_MAX }; /* of one character; U+FDFA has the longest */

/* Folds the first character for i;unicode-casemap. Returns its length, or 0 if it is incomplete and more may follow.
 * PCRE2 folds case by itself and only needs valid UTF-8. */
static size_t character_fold(struct slice text, bool last, bool regex, uint8_t out[FOLDED_MAX], size_t *length_r)
{
    int32_t code = text.p[0], codes[DECOMPOSITION_MAX];
    if (code < 0x80) {
        out[0] = regex ? text.p[0] : ascii_upper(text.p[0]);
        *length_r = 1;
        return 1;
    }
    int n = utf8_step(text.p, text.n, &code);
    if (n == UTF8_INCOMPLETE && !last)
        return 0;
    codes[0] = n > 0 ? code : 0xfffd;
    utf8proc_ssize_t count = 1;
    if (!regex)
        count = utf8proc_decompose_char(utf8proc_totitle(codes[0]), codes, DECOMPOSITION_MAX,
                                        UTF8PROC_DECOMPOSE | UTF8PROC_COMPAT, NULL);
    *length_r = 0;
    for (utf8proc_ssize_t i = 0; i < count && i < DECOMPOSITION_MAX; i++)
        *length_r += (size_t)utf8proc_encode_char(regex ? codes[i] : utf8proc_totitle(codes[i]), out + *length_r);
    return n > 0 ? (size_t)n : 1;
}

static size_t unicode_fold(struct slice text, bool last, bool regex, struct buf *out, uint64_t *steps)
{
    size_t at = 0, before = buf_len(out);
    while (at < text.n) {
        size_t length, n = character_fold(slice_from(text, at), last, regex, buf_reserve(out, FOLDED_MAX), &length);
        if (n == 0)
            break;
        buf_commit(out, length);
        *steps += text.p[at] >= 0x80;
        at += n;
    }
    *steps += (buf_len(out) - before) / 8;
    return at;
}

size_t sieve_fold(const struct sieve_matching *m, struct slice text, bool last, struct buf *out, uint64_t *steps)
{
    if (m->comparator == COMPARE_UNICODE_CASEMAP)
        return unicode_fold(text, last, m->type == MATCH_REGEX, out, steps);
    if (m->comparator == COMPARE_ASCII_CASEMAP && m->type != MATCH_REGEX) {
        uint8_t *folded = buf_reserve(out, text.n);
        for (size_t i = 0; i < text.n; i++)
            folded[i] = ascii_lower(text.p[i]);
        buf_commit(out, text.n);
    } else {
        buf_append_slice(out, text);
    }
    *steps += text.n / SIEVE_BYTES_PER_STEP;
    return text.n;
}

/* The start of the first character whose folded form starts at or after `offset`. *at and *folded are where to begin. */
static size_t offset_unfold(struct slice text, bool regex, size_t offset, size_t *at, size_t *folded)
{
    while (*folded < offset && *at < text.n) {
        uint8_t unused[FOLDED_MAX];
        size_t length;
        *at += character_fold(slice_from(text, *at), true, regex, unused, &length);
        *folded += length;
    }
    return *at;
}

void sieve_captures_unfold(const struct sieve_matching *m, struct slice text, struct sieve_captures *captures)
{
    if (m->comparator != COMPARE_UNICODE_CASEMAP)
        return;
    /* One pass over the text, with the offsets in ascending order. */
    size_t *sorted[2 * SIEVE_MATCH_VALUES], count = 2 * captures->count, at = 0, folded = 0;
    for (size_t i = 0; i < count; i++) {
        size_t *offset = i % 2 ? &captures->to[i / 2] : &captures->from[i / 2], j = i;
        for (; j > 0 && *sorted[j - 1] > *offset; j--)
            sorted[j] = sorted[j - 1];
        sorted[j] = offset;
    }
    for (size_t i = 0; i < count; i++)
        *sorted[i] = offset_unfold(text, m->type == MATCH_REGEX, *sorted[i], &at, &folded);
}

/* The leading digits without leading zeros. */
static struct slice number_of(struct slice text, uint64_t *steps)
{
    size_t from = slice_span(text, "0"), to = slice_span(text, ASCII_DIGITS);
    *steps += to / SIEVE_BYTES_PER_STEP;
    return slice_from(slice_first(text, to), from);
}

/* A string that does not start with a digit is greater than all numbers. */
static int numeric_compare(struct slice a, struct slice b, uint64_t *steps)
{
    bool a_infinite = a.n == 0 || !ascii_is_digit(a.p[0]), b_infinite = b.n == 0 || !ascii_is_digit(b.p[0]);
    if (a_infinite || b_infinite)
        return a_infinite - b_infinite;
    a = number_of(a, steps);
    b = number_of(b, steps);
    if (a.n != b.n)
        return a.n < b.n ? -1 : 1;
    return slice_cmp(a, b);
}

unsigned sieve_compare(enum sieve_comparator comparator, struct slice value, struct slice key, uint64_t *steps)
{
    int order = comparator == COMPARE_ASCII_NUMERIC ? numeric_compare(value, key, steps) : slice_cmp(value, key);
    *steps += key.n / SIEVE_BYTES_PER_STEP;
    return order < 0 ? RELATION_LESS : order > 0 ? RELATION_GREATER : RELATION_EQUAL;
}
