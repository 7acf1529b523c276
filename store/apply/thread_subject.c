#include "store/apply/thread_subject.h"

#include "base/base64.h"
#include "base/hash.h"
#include "base/split.h"

enum {
    FIELD_MAX = 2048,     /* bytes that are read */
    CHARACTERS_MAX = 100, /* that are compared; clients cut long subjects */
    PREFIX_MAX = 5,       /* letters before a colon: "Re", "Fwd", "Antw", "Balas" */
    ESCAPE = 0x1b,
};

enum encoding { UTF_8, SINGLE_BYTE, DOUBLE_BYTE, SHIFT_JIS, ISO_2022 };

/* Each charset's `marks` stand for these: the full-width colon, lenticular brackets, and the ideographic and no-break spaces. */
static const char ascii_marks[] = ":[]  ";
static const struct charset {
    const char *prefix;
    enum encoding encoding;
    uint32_t marks[sizeof ascii_marks - 1];
} charsets[] = {
    {"utf", UTF_8, {0xefbc9a, 0xe38090, 0xe38091, 0xe38080, 0xc2a0}},
    {"gb", DOUBLE_BYTE, {0xa3ba, 0xa1be, 0xa1bf, 0xa1a1}},
    {"big5", DOUBLE_BYTE, {0xa147, 0xa169, 0xa16a, 0xa140}},
    {"euc-kr", DOUBLE_BYTE, {0xa3ba, 0xa1bc, 0xa1bd, 0xa1a1}},
    {"ks_c", DOUBLE_BYTE, {0xa3ba, 0xa1bc, 0xa1bd, 0xa1a1}},
    {"euc-jp", DOUBLE_BYTE, {0xa1a7, 0xa1da, 0xa1db, 0xa1a1}},
    {"shift", SHIFT_JIS, {0x8146, 0x8179, 0x817a, 0x8140}},
    {"iso-2022", ISO_2022, {0x2127, 0x215a, 0x215b, 0x2121}},
    {"", SINGLE_BYTE, {0, 0, 0, 0, 0xa0}},
};

/* ---- encoded words (RFC 2047) ---- */

static void b_decode(struct slice in, struct buf *out)
{
    uint32_t bits = 0;
    for (size_t i = 0; i < in.n && base64_value(in.p[i]) >= 0; i++) {
        bits = (bits & 0xff) << 6 | (uint32_t)base64_value(in.p[i]);
        if (i % 4)
            buf_append_byte(out, (uint8_t)(bits >> (6 - i % 4 * 2)));
    }
}

static void q_decode(struct slice in, struct buf *out)
{
    for (size_t i = 0; i < in.n; i++) {
        uint8_t byte = in.p[i];
        if (byte == '=' && i + 2 < in.n && hex_value(in.p[i + 1]) >= 0 && hex_value(in.p[i + 2]) >= 0) {
            byte = (uint8_t)(hex_value(in.p[i + 1]) * 16 + hex_value(in.p[i + 2]));
            i += 2;
        }
        buf_append_byte(out, byte);
    }
}

/* Also takes the white space after the word, because a character may continue in the next one. */
static bool word_decode(struct slice *in, struct buf *out, struct slice *label_r)
{
    if (in->n < 2 || in->p[0] != '=' || in->p[1] != '?')
        return false;
    struct slice rest = slice_from(*in, 2);
    struct slice label = split_next(&rest, '?');
    struct slice encoding = split_next(&rest, '?');
    struct slice text = split_next(&rest, '?');
    if (encoding.n != 1 || rest.n == 0 || rest.p[0] != '=')
        return false;
    (slice_ieq(encoding, SLICE_LITERAL("b")) ? b_decode : q_decode)(text, out);
    if (!slice_ieq(label, SLICE_LITERAL("us-ascii")))
        *label_r = label;
    *in = slice_trim(slice_from(rest, 1));
    return true;
}

/* Returns the charset label of the last word. */
static struct slice field_decode(struct slice in, struct buf *out)
{
    struct slice label = SLICE_LITERAL("utf-8");
    while (in.n > 0) {
        if (word_decode(&in, out, &label))
            continue;
        buf_append_byte(out, in.p[0]);
        in = slice_from(in, 1);
    }
    return label;
}

/* ---- characters ---- */

struct text {
    struct slice rest;
    const struct charset *charset;
    bool is_shifted; /* ISO 2022: to a double-byte set */
};

static size_t character_size(const struct text *t)
{
    uint8_t lead = t->rest.p[0];
    enum encoding encoding = t->charset->encoding;
    if (lead < 0x80 || encoding == SINGLE_BYTE)
        return t->is_shifted ? 2 : 1;
    if (encoding != UTF_8)
        return encoding == SHIFT_JIS && lead > 0xa0 && lead < 0xe0 ? 1 : 2;
    size_t n = 1;
    while (n < 4 && n < t->rest.n && (t->rest.p[n] & 0xc0) == 0x80)
        n++;
    return n;
}

/* Its bytes as a number; ASCII in lower case. */
static uint32_t character_next(struct text *t)
{
    bool is_escape = t->charset->encoding == ISO_2022 && t->rest.p[0] == ESCAPE;
    struct slice bytes = slice_first(t->rest, is_escape ? 3 : character_size(t));
    uint32_t c = 0;
    t->rest = slice_from(t->rest, bytes.n);
    if (is_escape) {
        t->is_shifted = slice_find(bytes, '$') < bytes.n;
        return ' ';
    }
    for (size_t i = 0; i < bytes.n; i++)
        c = c << 8 | bytes.p[i];
    for (size_t i = 0; c >= 0x80 && ascii_marks[i]; i++)
        if (c == t->charset->marks[i])
            return (uint32_t)ascii_marks[i];
    return c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : c;
}

static uint64_t hash_add(uint64_t hash, uint32_t c)
{
    return (hash ^ c) * UINT64_C(0x100000001b3); /* as in FNV-1a */
}

/* The longer prefixes that servers and calendars add. */
static bool is_known_prefix(uint64_t hash)
{
    struct slice words = SLICE_LITERAL(
        "accepted declined tentative canceled cancelled automaticreply autoreply outofoffice undeliverable");
    for (struct slice word; (word = slice_word(&words)).n > 0;) {
        uint64_t known = 0;
        for (size_t i = 0; i < word.n; i++)
            known = hash_add(known, word.p[i]);
        if (known == hash)
            return true;
    }
    return false;
}

static struct thread_subject text_hash(struct text t)
{
    struct thread_subject s = {0};
    bool is_tag = false;
    bool has_digit = false;
    for (unsigned n = 0; t.rest.n > 0 && n < CHARACTERS_MAX;) {
        uint32_t c = character_next(&t);
        bool is_digit = c >= '0' && c <= '9';
        if (is_tag || c == '[') {
            is_tag = c != ']';
        } else if (c == ':' && (n <= PREFIX_MAX || is_known_prefix(s.text)) && !has_digit) {
            s = (struct thread_subject){0};
            n = 0;
        } else if (is_digit || (c >= 'a' && c <= 'z') || c >= 0x80) {
            s.text = hash_add(s.text, c);
            s.shape = hash_add(s.shape, c < 0x80 ? c : 0x80);
            has_digit |= is_digit;
            n++;
        }
    }
    return s;
}

struct thread_subject thread_subject_of(struct slice field)
{
    AUTO_BUF decoded = {};
    struct slice label = field_decode(slice_first(field, FIELD_MAX), &decoded);
    const struct charset *charset = charsets;
    while (!slice_istarts(label, slice_str(charset->prefix)))
        charset++;
    struct thread_subject s = text_hash((struct text){.rest = buf_slice(&decoded), .charset = charset});
    s.charset = checksum64(charset->encoding == SINGLE_BYTE ? label : slice_str(charset->prefix));
    return s;
}

bool thread_subject_equal(const struct thread_subject *a, const struct thread_subject *b)
{
    return a->charset == b->charset ? a->text == b->text : a->shape == b->shape;
}
