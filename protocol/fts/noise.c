#include "protocol/fts/noise.h"

#include "protocol/fts/tokens.h"
#include "protocol/mime/typed.h"

#include <endian.h>

enum {
    GRAM = 4,
    NOT_HEADER_BIT = 0, /* no gram sets it */
    WEIGHT_MAX = 4,
    FILTER_LOAD = 1800, /* bits that a filter takes, counting repeats: the average one is then half full */
    RUN_MIN = 4,        /* a shorter run of base64 characters is never noise */
};

/* EDGE stands for any character outside base64, and so tells "ibm." from the "ibm" in the midst of a signature. */
enum symbol { EDGE, PLUS_OR_SLASH, DIGIT, VOWEL, CONSONANT, RARE_CONSONANT, SYMBOLS };
enum { SYMBOL_BITS = 3, SHAPES = 1 << GRAM * SYMBOL_BITS };

static uint8_t symbols[256];
static uint8_t weights[SHAPES]; /* the bits that a gram sets, by its symbols */

static uint8_t weight_of(unsigned shape)
{
    unsigned count[1 << SYMBOL_BITS] = {0}, s[GRAM];

    for (unsigned i = 0; i < GRAM; i++)
        count[s[i] = shape >> i * SYMBOL_BITS & ((1 << SYMBOL_BITS) - 1)]++;
    if (count[PLUS_OR_SLASH] || count[EDGE] > 1 || s[1] == EDGE || s[2] == EDGE)
        return 0;
    if (count[EDGE])
        return count[DIGIT] == 0 || count[DIGIT] == 3 ? 4 : 0;
    if (count[DIGIT] > 2)
        return count[DIGIT] == GRAM ? 3 : 2;
    if (count[DIGIT])
        return count[DIGIT] == 2 && (s[0] == DIGIT) == (s[1] == DIGIT) ? 2 : 0;
    bool is_pronounceable = s[1] == VOWEL || s[2] == VOWEL || count[VOWEL] > 1;
    if (count[RARE_CONSONANT])
        return is_pronounceable ? 2 : 0;
    return is_pronounceable ? 4 : count[VOWEL] ? 2 : 1;
}

__attribute__((constructor)) static void tables_fill(void)
{
    static const char *const members[SYMBOLS] = {"", "+/", "0123456789", "aeiouy", "bcdfghklmnprstvw", "jqxz"};

    for (unsigned s = 0; s < SYMBOLS; s++)
        for (const char *c = members[s]; *c; c++)
            symbols[(uint8_t)*c] = (uint8_t)s;
    for (unsigned shape = 0; shape < SHAPES; shape++)
        weights[shape] = weight_of(shape);
}

/* Appends the bits of text[from, to) with the character on either side. Weights are unpredictable, so nothing branches on them. */
static void bits_append(struct slice text, size_t from, size_t to, struct buf *out)
{
    from -= from > 0;
    to += to < text.n;
    uint8_t *bits = buf_reserve(out, (to - from) * WEIGHT_MAX * sizeof(uint16_t));
    uint32_t gram = 0, shape = PLUS_OR_SLASH; /* so that an incomplete gram has no weight */
    size_t n = 0;

    for (size_t i = from; i < to; i++) {
        uint8_t symbol = symbols[text.p[i]];
        gram = gram << 8 | (symbol == EDGE ? 0 : text.p[i]);
        shape = (shape << SYMBOL_BITS | symbol) % SHAPES;
        uint64_t hash = gram * 0x9e3779b97f4a7c15U;
        hash = htole64((hash ^ hash >> 32) * 0xd6e8feb86659fd93U);
        memcpy(bits + n, &hash, sizeof hash);
        n += weights[shape] * sizeof(uint16_t);
    }
    buf_commit(out, n);
}

static uint16_t bit_at(const uint8_t *bits, size_t i)
{
    return (uint16_t)(1 + (unsigned)(bits[2 * i] | bits[2 * i + 1] << 8) * (FTS_FILTER_BITS - 1) / 65536);
}

/* ---- documents ---- */

static void run_add(struct fts_noise *n, struct slice text, size_t from, size_t to)
{
    bits_append(text, from, to, &n->bits);
    buf_put_u32(&n->ends, (uint32_t)(buf_len(&n->bits) / sizeof(uint16_t)));
}

void fts_noise_add_long(struct fts_noise *n, struct slice text)
{
    for (size_t at = 0; at < text.n; at += FTS_ASCII_WORD_MAX) { /* no long word fits between two of these */
        size_t from = at;
        while (from > 0 && fts_is_alphanumeric(text.p[from - 1]))
            from--;
        while (at < text.n && fts_is_alphanumeric(text.p[at]))
            at++;
        if (at - from > FTS_ASCII_WORD_MAX)
            run_add(n, text, from, at);
    }
}

void fts_noise_extract(struct fts_noise *n, struct slice header, struct buf *rest)
{
    size_t copied = 0;

    for (size_t at = 0, end; text_noise_next(header, &at, &end); at = copied = end) {
        run_add(n, header, at, end);
        buf_append(rest, header.p + copied, at - copied);
        buf_append_byte(rest, '.'); /* keeps the neighbors apart */
    }
    buf_append_slice(rest, slice_from(header, copied));
}

void fts_noise_finish(struct fts_noise *n, bool is_header, struct buf *out)
{
    const uint8_t *bits = n->bits.base;
    struct reader ends = {.in = buf_slice(&n->ends)};
    size_t total = buf_len(&n->bits) / sizeof(uint16_t), filters = total / FILTER_LOAD + 1, at = 0;

    filters = filters < FTS_FILTERS_MAX / 2 ? filters : FTS_FILTERS_MAX / 2;
    for (size_t i = 1; ends.in.n > 0; i++) {
        uint8_t filter[FTS_FILTER_BYTES] = {is_header ? 0 : 1 << NOT_HEADER_BIT};
        do
            for (size_t end = read_u32(&ends); at < end; at++)
                filter[bit_at(bits, at) / 8] |= (uint8_t)(1 << bit_at(bits, at) % 8);
        while (ends.in.n > 0 && at <= total * i / filters);
        buf_append(out, filter, sizeof filter);
    }
    buf_close(&n->bits);
    buf_close(&n->ends);
}

/* ---- searches ---- */

bool fts_probe_make(struct slice term, struct slice word, bool with_header, struct fts_probe *probe_r)
{
    size_t from = (size_t)(word.p - term.p), to = from + word.n;
    AUTO_BUF bits = {};

    if (word.n < RUN_MIN && from > 0 && to < term.n && symbols[term.p[from - 1]] == EDGE && symbols[term.p[to]] == EDGE)
        return false;
    bits_append(term, from, to, &bits);
    size_t total = buf_len(&bits) / sizeof(uint16_t);
    probe_r->n = total < FTS_PROBE_MAX ? (unsigned)total : FTS_PROBE_MAX;
    for (unsigned i = 0; i < probe_r->n; i++)
        probe_r->bits[i] = bit_at(bits.base, i * total / probe_r->n);
    if (!with_header)
        probe_r->bits[probe_r->n++] = NOT_HEADER_BIT;
    return true;
}

bool fts_probe_matches(const struct fts_probe *p, struct slice filters)
{
    for (; filters.n >= FTS_FILTER_BYTES; filters = slice_from(filters, FTS_FILTER_BYTES)) {
        unsigned i = 0;
        while (i < p->n && filters.p[p->bits[i] / 8] >> p->bits[i] % 8 & 1)
            i++;
        if (i == p->n)
            return true;
    }
    return false;
}
