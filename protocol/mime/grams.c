#include "protocol/mime/grams.h"

#include "base/mem.h"
#include "protocol/mime/attachments.h"

#include <gnu/libc-version.h>
#include <utf8proc.h>

enum {
    CODE_BITS = 21,
    CODE_MASK = (1 << CODE_BITS) - 1,
    BITS_A_GRAM = 3,
    UNITS_MAX = GRAM_SPACE / 64,
    ATTACHMENTS = 0x8000
};
static const uint64_t two_codes = ((uint64_t)1 << 2 * CODE_BITS) - 1;

uint64_t grams_mark(void)
{
    struct buf b = {0};
    buf_printf(&b, "merlion texts %d %s %s", GRAMS_VERSION, utf8proc_version(), gnu_get_libc_version());
    uint64_t mark = checksum64(buf_slice(&b));
    buf_close(&b);
    return mark;
}

/* ---- grams of a text ---- */

/* Signs of Chinese and Japanese; Korean is folded to letters. */
static bool is_sign(uint64_t code)
{
    return (code >= 0x2e80 && code < 0xa000) || code >= 0x20000;
}

static void gram_add(struct text_grams *g, uint64_t gram)
{
    uint32_t at = (uint32_t)((gram ^ gram >> 29) * 0x9e3779b97f4a7c15U >> 47);
    g->bits[at / 64] |= (uint64_t)1 << at % 64;
}

/* What a gram is depends on its own characters only, so it is the same wherever they stand. */
static void code_add(struct text_grams *g, uint32_t code)
{
    uint64_t two = g->before & two_codes, one = g->before & CODE_MASK;
    if (code == 0) {
        g->before = 0;
        return;
    }
    if (is_sign(code))
        gram_add(g, code);
    if (is_sign(code) && is_sign(one)) {
        gram_add(g, one << CODE_BITS | code);
    } else {
        if (two > CODE_MASK)
            gram_add(g, two << CODE_BITS | code);
        if (g->before > two_codes)
            gram_add(g, g->before * 0xd6e8feb86659fd93U + code);
    }
    g->before = two << CODE_BITS | code;
}

void text_grams_octet(struct text_grams *g, uint8_t c)
{
    if (c < 0x80) {
        code_add(g, c);
    } else if (c >= 0xc0) {
        g->left = c >= 0xf0 ? 3 : c >= 0xe0 ? 2 : 1;
        g->code = c & (0x3fU >> g->left);
    } else if (g->left > 0) {
        g->code = g->code << 6 | (c & 0x3f);
        if (--g->left == 0)
            code_add(g, g->code);
    }
}

/* As code_add for each byte, with the state in a register and no tests for signs. */
size_t text_grams_ascii(struct text_grams *g, struct slice text)
{
    uint64_t before = g->before;
    size_t n = 0;
    for (; n < text.n && text.p[n] < 0x80; n++) {
        uint64_t code = text.p[n], two = before & two_codes;
        code |= (uint64_t)(code - 'A' < 26) << 5;
        if (two > CODE_MASK && code != 0)
            gram_add(g, two << CODE_BITS | code);
        if (before > two_codes && code != 0)
            gram_add(g, before * 0xd6e8feb86659fd93U + code);
        before = code != 0 ? two << CODE_BITS | code : 0;
    }
    g->before = before;
    return n;
}

/* ---- of a message ---- */

void grams_scan_begin(struct grams_scan *g, uint64_t size, struct slice summary)
{
    memset(g, 0, sizeof *g);
    g->attachments = attachments_any(summary);
    text_match_gather(&g->match, &g->header);
    g->scan = text_scan_new(size, summary, &(struct text_wanted){.all = &g->match});
}

/* The scan rests behind the header, and no text goes on over that. */
bool grams_scan_next(struct grams_scan *g, size_t octets)
{
    bool more = text_scan_next(g->scan, octets);
    if (text_scan_header_read(g->scan))
        g->match.grams = &g->rest;
    return more;
}

/* On baseline x86-64, __builtin_popcountll is a library call. This form is inlined and vectorized. */
static uint64_t popcount(uint64_t word)
{
    word -= word >> 1 & 0x5555555555555555U;
    word = (word & 0x3333333333333333U) + (word >> 2 & 0x3333333333333333U);
    word = (word + (word >> 4)) & 0x0f0f0f0f0f0f0f0fU;
    word += word >> 8;
    word += word >> 16;
    return (word + (word >> 32)) & 0x7f;
}

static uint32_t units_of(const struct text_grams *g)
{
    uint64_t total = 0;
    for (size_t i = 0; i < GRAM_SPACE / 64; i++)
        total += popcount(g->bits[i]);
    uint32_t n = (uint32_t)total;
    uint32_t units = (n * BITS_A_GRAM + 63) / 64;
    return units < UNITS_MAX ? units : UNITS_MAX;
}

static uint32_t place_of(uint32_t gram, uint32_t units)
{
    return (uint32_t)((uint64_t)gram * units * 64 / GRAM_SPACE);
}

/* Each pass takes one bit from every word that still has one. A loop over the bits of one word would end at a random point,
 * with a mispredicted branch for most words. */
static void bits_write(const struct text_grams *g, uint32_t units, struct buf *out)
{
    uint64_t words[GRAM_SPACE / 64];
    uint16_t index[GRAM_SPACE / 64];
    size_t n = 0;
    for (size_t i = 0; i < GRAM_SPACE / 64; i++) {
        words[n] = g->bits[i];
        index[n] = (uint16_t)i;
        n += g->bits[i] != 0;
    }
    uint8_t *bits = buf_reserve(out, units * 8);
    memset(bits, 0, units * 8);
    while (n > 0) {
        size_t kept = 0;
        for (size_t i = 0; i < n; i++) {
            uint64_t rest = words[i] & (words[i] - 1);
            uint32_t place = place_of(index[i] * 64U + (uint32_t)__builtin_ctzll(words[i]), units);
            bits[place / 8] |= (uint8_t)(1 << place % 8);
            words[kept] = rest;
            index[kept] = index[i];
            kept += rest != 0;
        }
        n = kept;
    }
    buf_commit(out, units * 8);
}

void grams_scan_close(struct grams_scan *g)
{
    text_scan_free(&g->scan);
}

void grams_scan_write(const struct grams_scan *g, uint32_t uid, const struct body_hash *hash, struct buf *out)
{
    uint32_t header = units_of(&g->header), rest = units_of(&g->rest);
    buf_put_u64(out, grams_hash(hash));
    buf_put_u32(out, uid);
    buf_put_u32(out, header | (g->attachments ? ATTACHMENTS : 0) | rest << 16);
    bits_write(&g->header, header, out);
    bits_write(&g->rest, rest, out);
}

void grams_text_write(struct slice text, struct buf *out)
{
    struct text_grams *g = mem_zalloc(sizeof *g);
    struct text_match m;
    text_match_gather(&m, g);
    text_match_feed(&m, text);
    bits_write(g, units_of(g), out);
    mem_free(g);
}

bool grams_entry_read(struct slice *in, struct grams_entry *e)
{
    if (in->n < GRAMS_ENTRY_HEAD)
        return false;
    uint32_t units = get_le32(in->p + 12);
    size_t header = (size_t)(units & (ATTACHMENTS - 1)) * 8, rest = (size_t)(units >> 16) * 8;
    if (header + rest > in->n - GRAMS_ENTRY_HEAD)
        return false;
    struct slice bits = slice_from(*in, GRAMS_ENTRY_HEAD);
    *e = (struct grams_entry){.hash = get_le64(in->p),
                              .uid = get_le32(in->p + 8),
                              .attachments = (units & ATTACHMENTS) != 0,
                              .header = slice_first(bits, header),
                              .rest = slice_first(slice_from(bits, header), rest)};
    *in = slice_from(bits, header + rest);
    return true;
}

/* ---- looking for one ---- */

void grams_key_make(struct grams_key *k, struct slice text)
{
    struct text_grams *g = mem_zalloc(sizeof *g);
    struct text_match m;
    text_match_gather(&m, g);
    text_match_feed(&m, text);
    k->n = 0;
    for (uint32_t i = 0; i < GRAM_SPACE / 64; i++)
        for (uint64_t left = g->bits[i]; left && k->n < GRAMS_KEY_MAX; left &= left - 1)
            k->at[k->n++] = i * 64 + (uint32_t)__builtin_ctzll(left);
    mem_free(g);
}

bool grams_may_have(struct slice bits, const struct grams_key *k)
{
    uint32_t units = (uint32_t)(bits.n / 8);
    for (unsigned i = 0; i < k->n; i++) {
        uint32_t place = place_of(k->at[i], units);
        if (units == 0 || !(bits.p[place / 8] & 1 << place % 8))
            return false;
    }
    return true;
}
