#include "protocol/mime/transfer.h"

#include "base/hash.h"
#include "protocol/mime/text.h"

/* ---- base64 (RFC 2045 6.8): what is not of its alphabet is skipped; '=' ends a run, another may follow ---- */

/* 2 or 3 characters without the rest of their four make 1 or 2 octets. */
static void base64_flush(struct transfer *t, struct buf *out)
{
    if (t->count >= 2)
        buf_append_byte(out, (uint8_t)(t->bits >> (t->count * 6 - 8)));
    if (t->count == 3)
        buf_append_byte(out, (uint8_t)(t->bits >> 2));
    t->count = 0;
    t->bits = 0;
}

/* The value of each character plus one; 0: not of the alphabet. */
#define VALUES_4(c, v) [c] = (v) + 1, [(c) + 1] = (v) + 2, [(c) + 2] = (v) + 3, [(c) + 3] = (v) + 4
#define VALUES_10(c, v) VALUES_4(c, v), VALUES_4((c) + 4, (v) + 4), [(c) + 8] = (v) + 9, [(c) + 9] = (v) + 10
#define VALUES_26(c, v)                                                                                                \
    VALUES_10(c, v), VALUES_10((c) + 10, (v) + 10), VALUES_4((c) + 20, (v) + 20), [(c) + 24] = (v) + 25,               \
                                                                                         [(c) + 25] = (v) + 26
static const uint8_t base64_values[256] = {VALUES_26('A', 0), VALUES_26('a', 26),
                                           VALUES_10('0', 52), ['+'] = 63, ['/'] = 64};

/* Decodes whole groups of four characters, up to one that has another character. Returns how many. */
static size_t groups_decode(struct slice in, uint8_t *to)
{
    size_t n = 0;
    for (const uint8_t *p = in.p; n < in.n / 4; n++, p += 4, to += 3) {
        uint32_t a = base64_values[p[0]] - 1U, b = base64_values[p[1]] - 1U;
        uint32_t c = base64_values[p[2]] - 1U, d = base64_values[p[3]] - 1U;
        if ((a | b | c | d) > 63)
            break;
        uint32_t bits = a << 18 | b << 12 | c << 6 | d;
        to[0] = (uint8_t)(bits >> 16);
        to[1] = (uint8_t)(bits >> 8);
        to[2] = (uint8_t)bits;
    }
    return n;
}

static void base64_feed(struct transfer *t, struct slice in, struct buf *out)
{
    uint8_t *to = buf_reserve(out, in.n / 4 * 3 + 3);
    size_t n = 0;
    for (size_t i = 0; i < in.n; i++) {
        size_t groups = t->count == 0 ? groups_decode(slice_from(in, i), to + n) : 0;
        i += 4 * groups;
        n += 3 * groups;
        if (i == in.n)
            break;
        int v = base64_values[in.p[i]] - 1;
        if (v >= 0) {
            t->bits = t->bits << 6 | (uint32_t)v;
            if (++t->count < 4)
                continue;
            to[n++] = (uint8_t)(t->bits >> 16);
            to[n++] = (uint8_t)(t->bits >> 8);
            to[n++] = (uint8_t)t->bits;
            t->count = 0;
            t->bits = 0;
        } else if (in.p[i] == '=') {
            buf_commit(out, n);
            base64_flush(t, out);
            to = buf_reserve(out, (in.n - i) / 4 * 3 + 3);
            n = 0;
        }
    }
    buf_commit(out, n);
}

/* ---- quoted-printable (RFC 2045 6.7) ----
 *
 *   TEXT ──'='──► EQUALS ──hex──► DIGIT ──hex──► TEXT (an octet)
 *                   ├─blank──► EQUALS_BLANK ─┐
 *                   └─CR─────► EQUALS_CR ◄───┘ ──LF──► TEXT (soft line break)
 * Anything else after '=' is kept as it is written. */

enum { QP_TEXT, QP_EQUALS, QP_DIGIT, QP_EQUALS_BLANK, QP_EQUALS_CR };
enum { BLANKS_MAX = 998 }; /* no line has more (RFC 5322 2.1.1): those are text, and are not held back */

static void blanks_flush(struct transfer *t, struct buf *out)
{
    buf_append_slice(out, buf_slice(&t->blanks));
    buf_clear(&t->blanks);
}

static void qp_text(struct transfer *t, uint8_t c, struct buf *out)
{
    t->state = QP_TEXT;
    if (c == ' ' || c == '\t') {
        if (buf_len(&t->blanks) == BLANKS_MAX)
            blanks_flush(t, out);
        buf_append_byte(&t->blanks, c);
        return;
    }
    if (c == '\r' || c == '\n')
        buf_clear(&t->blanks);
    else if (buf_len(&t->blanks) > 0)
        blanks_flush(t, out);
    if (c == '=')
        t->state = QP_EQUALS;
    else
        buf_append_byte(out, c);
}

static void qp_octet(struct transfer *t, uint8_t c, struct buf *out)
{
    switch (t->state) {
    case QP_EQUALS:
        if (hex_value(c) >= 0) {
            t->digit = c;
            t->state = QP_DIGIT;
            return;
        }
        /* fall through */
    case QP_EQUALS_BLANK:
        if ((c == ' ' || c == '\t') && buf_len(&t->blanks) < BLANKS_MAX) {
            buf_append_byte(&t->blanks, c);
            t->state = QP_EQUALS_BLANK;
        } else if (c == '\r') {
            buf_clear(&t->blanks);
            t->state = QP_EQUALS_CR;
        } else if (c == '\n') {
            buf_clear(&t->blanks);
            t->state = QP_TEXT;
        } else {
            buf_append_byte(out, '=');
            qp_text(t, c, out);
        }
        return;
    case QP_DIGIT:
        t->state = QP_TEXT;
        if (hex_value(c) >= 0) {
            buf_append_byte(out, (uint8_t)(hex_value(t->digit) << 4 | hex_value(c)));
            return;
        }
        buf_append_byte(out, '=');
        buf_append_byte(out, t->digit);
        qp_text(t, c, out);
        return;
    case QP_EQUALS_CR:
        t->state = QP_TEXT;
        if (c == '\n')
            return;
        /* fall through */
    default:
        qp_text(t, c, out);
    }
}

/* The start of `in` that decodes to itself: up to an '=' or a line end, without the blanks before that. */
static struct slice qp_literal(struct slice in)
{
    size_t n = 0;
    static const bool ends[256] = {['='] = true, ['\r'] = true, ['\n'] = true};
    while (n < in.n && !ends[in.p[n]])
        n++;
    while (n > 0 && (in.p[n - 1] == ' ' || in.p[n - 1] == '\t'))
        n--;
    return slice_first(in, n);
}

static void qp_feed(struct transfer *t, struct slice in, struct buf *out)
{
    for (size_t i = 0; i < in.n; i++) {
        if (t->state == QP_TEXT && in.p[i] != '=' && buf_len(&t->blanks) == 0) {
            struct slice literal = qp_literal(slice_from(in, i));
            buf_append_slice(out, literal);
            i += literal.n;
        }
        if (i < in.n)
            qp_octet(t, in.p[i], out);
    }
}

static void qp_end(struct transfer *t, struct buf *out)
{
    if (t->state == QP_DIGIT) {
        buf_append_byte(out, '=');
        buf_append_byte(out, t->digit);
    }
    buf_clear(&t->blanks);
    t->state = QP_TEXT;
}

/* ---- either ---- */

void transfer_open(struct transfer *t, struct slice encoding)
{
    *t = (struct transfer){.kind = TRANSFER_PLAIN};
    if (slice_ieq(encoding, SLICE_LITERAL("base64")))
        t->kind = TRANSFER_BASE64;
    else if (slice_ieq(encoding, SLICE_LITERAL("quoted-printable")))
        t->kind = TRANSFER_QUOTED_PRINTABLE;
}

void transfer_feed(struct transfer *t, struct slice in, struct buf *out)
{
    if (t->kind == TRANSFER_BASE64)
        base64_feed(t, in, out);
    else if (t->kind == TRANSFER_QUOTED_PRINTABLE)
        qp_feed(t, in, out);
    else
        buf_append_slice(out, in);
}

void transfer_end(struct transfer *t, struct buf *out)
{
    if (t->kind == TRANSFER_BASE64)
        base64_flush(t, out);
    else if (t->kind == TRANSFER_QUOTED_PRINTABLE)
        qp_end(t, out);
}

void transfer_close(struct transfer *t)
{
    buf_close(&t->blanks);
}

void transfer_decode(struct slice encoding, struct slice in, struct buf *out)
{
    struct transfer t;
    transfer_open(&t, encoding);
    transfer_feed(&t, in, out);
    transfer_end(&t, out);
    transfer_close(&t);
}

void text_decode_base64(struct slice in, struct buf *out)
{
    transfer_decode(SLICE_LITERAL("base64"), in, out);
}

void text_decode_quoted_printable(struct slice in, struct buf *out)
{
    transfer_decode(SLICE_LITERAL("quoted-printable"), in, out);
}
