#include "protocol/mime/typed.h"

#include "base/utf8.h"
#include "protocol/mime/match.h"

#include <ctype.h>
#include <utf8proc.h>

enum {
    SEPARATOR_LOOKAHEAD = 8,
    PHONE_DIGITS_MIN = 7, /* even as a word, such a number may follow a country code */
    SHORT_WORD_MAX = 5,
    NOISE_MIN = 4,        /* letters and digits mixed */
    NOISE_DIGITS_MIN = 6, /* years, time zones and ports are words */
    NOISE_ALWAYS = 25,
};

enum kind { KIND_OTHER, KIND_UNSPACED, KIND_ASCII_WORD, KIND_OTHER_WORD };

static bool is_letter(uint8_t c)
{
    return (unsigned)(c - 'a') < 26;
}

int32_t text_punctuation(int32_t code)
{
    if ((code >= 0x2018 && code <= 0x201b) || code == 0x2032 || code == 0x2bc)
        return '\'';
    if ((code >= 0x201c && code <= 0x201f) || code == 0xab || code == 0xbb)
        return '"';
    return (code >= 0x2010 && code <= 0x2015) || code == 0x2212 ? '-' : code;
}

/* ---- the typed form ---- */

static enum kind kind_of(int32_t code)
{
    if (code < 0x80)
        return isdigit((uint8_t)code) || is_letter((uint8_t)code) ? KIND_ASCII_WORD : KIND_OTHER;
    if (text_is_sign(code))
        return text_is_unspaced(code) ? KIND_UNSPACED : KIND_OTHER;
    utf8proc_category_t category = utf8proc_category(code);
    return category >= UTF8PROC_CATEGORY_LU && category <= UTF8PROC_CATEGORY_NO ? KIND_OTHER_WORD : KIND_OTHER;
}

/* Writes what precedes a character of this kind. Returns the new end of the output. */
static uint8_t *transition_write(struct text_typed *t, enum kind kind, uint8_t *to)
{
    bool is_wrapped = t->gap == TEXT_GAP_LINE && t->kind == KIND_UNSPACED && kind == KIND_UNSPACED;

    if (t->gap != TEXT_GAP_NONE && !is_wrapped) {
        if (t->kind >= KIND_ASCII_WORD)
            *to++ = TEXT_EDGE;
        *to++ = ' ';
        t->kind = KIND_OTHER;
    }
    if (kind != t->kind && (kind >= KIND_ASCII_WORD || t->kind >= KIND_ASCII_WORD))
        *to++ = TEXT_EDGE;
    *t = (struct text_typed){.kind = (uint8_t)kind};
    return to;
}

void text_typed_feed(struct text_typed *t, struct slice folded, struct buf *out)
{
    uint8_t *start = buf_reserve(out, 2 * folded.n + 3), *to = start;

    for (size_t at = 0, n; at < folded.n; at += n) {
        int32_t code = folded.p[at];
        int step = code < 0x80 ? 1 : utf8_step(folded.p + at, folded.n - at, &code);
        n = step > 0 ? (size_t)step : 1;
        code = step > 0 ? text_punctuation(code) : 0;
        if (code == ' ' || code == '\n' || code == '\r' || code == '\t' || (code == '>' && t->gap == TEXT_GAP_LINE)) {
            t->gap = code == '\n' || t->gap == TEXT_GAP_LINE ? TEXT_GAP_LINE : TEXT_GAP_SPACE;
            continue;
        }
        to = transition_write(t, kind_of(code), to);
        if (step > 0 && code < 0x80)
            *to++ = (uint8_t)code;
        else
            to = mempcpy(to, folded.p + at, n);
    }
    buf_commit(out, (size_t)(to - start));
}

/* ---- the joined form ---- */

/* A point before one or two digits is a decimal point, and a comma with a space separates two numbers. */
size_t text_separator_length(struct slice typed, size_t at)
{
    static const char *const separators[] = {" ", ",", "-", "'", ".", "(", ")", " (", ") ", ")-"};

    if (at + 1 >= typed.n || typed.p[at + 1] != TEXT_EDGE || !isdigit(typed.p[at]))
        return 0;
    struct slice rest = slice_first(slice_from(typed, at + 2), SEPARATOR_LOOKAHEAD - 2);
    struct slice separator = slice_first(rest, slice_find(rest, TEXT_EDGE));
    size_t digits = slice_span(slice_from(rest, separator.n + 1), ASCII_DIGITS);
    for (size_t i = 0; digits > 0 && i < sizeof separators / sizeof *separators; i++)
        if (slice_eq(separator, slice_str(separators[i])))
            return separator.p[0] == '.' && digits < 3 ? 0 : separator.n + 2;
    return 0;
}

size_t text_digits_join(struct slice typed, bool is_last, struct buf *out)
{
    uint8_t *to = buf_reserve(out, typed.n);
    size_t at = 0, n = 0;

    while (at + (is_last ? 0 : SEPARATOR_LOOKAHEAD) < typed.n) {
        to[n++] = typed.p[at];
        at += 1 + (isdigit(typed.p[at]) ? text_separator_length(typed, at) : 0);
    }
    buf_commit(out, n);
    return at;
}

/* ---- keys ---- */

/* A key with a code such as "inv2024" has no joined form. */
static bool has_number(struct slice joined)
{
    bool has = false;

    for (size_t at = 0; at < joined.n; at++) {
        size_t n = slice_span(slice_from(joined, at), ASCII_DIGITS);
        if (n > 0 && ((at > 0 && is_letter(joined.p[at - 1])) || (at + n < joined.n && is_letter(joined.p[at + n]))))
            return false;
        has |= n >= TEXT_DIGITS_MIN;
        at += n;
    }
    return has;
}

static bool has_punctuation(struct slice typed)
{
    return slice_has_any(typed, "'\"-");
}

void text_key_forms(struct slice folded, enum text_rule rule, struct buf *typed, struct buf *joined)
{
    static const uint8_t end = TEXT_BREAK;
    struct text_typed state = {0};
    AUTO_BUF whole = {}, number = {};

    if (rule == TEXT_EXACT || folded.n == 0)
        return;
    text_typed_feed(&state, folded, &whole);
    text_typed_feed(&state, slice_make(&end, 1), &whole);
    struct slice form = slice_first(buf_slice(&whole), buf_len(&whole) - 1);
    if (rule != TEXT_WORDS && form.n > 0) {
        form.n -= form.p[form.n - 1] == TEXT_EDGE;
        form = slice_from(form, form.p[0] == TEXT_EDGE);
    }
    text_digits_join(form, true, &number);
    struct slice digits = buf_slice(&number);
    bool may_have_prefix =
        digits.n > 0 && digits.p[0] == TEXT_EDGE && slice_span(slice_from(digits, 1), ASCII_DIGITS) >= PHONE_DIGITS_MIN;
    if (has_number(digits))
        buf_append_slice(joined, slice_from(digits, may_have_prefix));
    if (rule == TEXT_WORDS || has_punctuation(form))
        buf_append_slice(typed, form);
}

/* ---- noise ---- */

enum { HAS_SIGN = 1, HAS_DIGIT = 2, HAS_LETTER = 4 };

static uint8_t base64_kinds[256];

__attribute__((constructor)) static void base64_kinds_fill(void)
{
    for (uint8_t c = 0; c < 0x80; c++)
        base64_kinds[c] = is_letter(c) ? HAS_LETTER : isdigit(c) ? HAS_DIGIT : c == '+' || c == '/' ? HAS_SIGN : 0;
}

bool text_noise_next(struct slice header, size_t *at, size_t *end_r)
{
    for (size_t from = *at, end; from < header.n; from = end + 1) {
        unsigned seen = 0;
        end = from;
        for (unsigned kind; end < header.n && (kind = base64_kinds[header.p[end]]); end++)
            seen |= kind;
        size_t least = !(seen & HAS_DIGIT) ? NOISE_ALWAYS : seen & HAS_LETTER ? NOISE_MIN : NOISE_DIGITS_MIN;
        if (end - from >= least) {
            *at = from;
            *end_r = end;
            return true;
        }
    }
    return false;
}

bool text_key_is_short(struct slice folded)
{
    size_t start = 0, end;

    for (size_t at = 0, n = 0; at < folded.n; at++) {
        n = isdigit(folded.p[at]) || is_letter(folded.p[at]) ? n + 1 : 0;
        if (n > SHORT_WORD_MAX)
            return false;
    }
    return !text_noise_next(folded, &start, &end);
}
