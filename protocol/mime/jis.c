#include "protocol/mime/jis.h"

enum { ESC = 0x1b, SHIFT_OUT = 0x0e, SHIFT_IN = 0x0f, INVALID = 0xff };
enum { ASCII, KANA, KANJI, OTHER /* JIS X 0212, two octets each */ };
enum { NONE, BEGUN, SINGLE, DOUBLE, DOUBLE_LONG }; /* ESC, then "(", "$" or "$(" */

static void escape_step(struct jis *j, uint8_t c)
{
    uint8_t was = j->escape;
    j->escape = was == BEGUN && c == '(' ? SINGLE : was == BEGUN && c == '$' ? DOUBLE : NONE;
    if (was == SINGLE)
        j->set = c == 'I' ? KANA : ASCII;
    else if (was == DOUBLE && c == '(')
        j->escape = DOUBLE_LONG;
    else if (was >= DOUBLE)
        j->set = c == 'B' || c == '@' ? KANJI : OTHER;
}

/* Two rows of JIS X 0208 share a first octet. */
static void pair_write(unsigned row, unsigned cell, struct buf *out)
{
    buf_append_byte(out, (uint8_t)((row + 1) / 2 + (row < 0x5f ? 0x70 : 0xb0)));
    buf_append_byte(out, (uint8_t)(cell + (row % 2 == 0 ? 0x7e : cell < 0x60 ? 0x1f : 0x20)));
}

static void graphic_step(struct jis *j, uint8_t c, struct buf *out)
{
    if (j->shifted || j->set == KANA)
        buf_append_byte(out, c < 0x60 ? c | 0x80 : INVALID);
    else if (j->set == ASCII)
        buf_append_byte(out, c);
    else if (j->first && j->set == KANJI)
        pair_write(j->first, c, out);
    else if (j->first)
        buf_append_byte(out, INVALID);
    j->first = j->first || j->shifted || j->set < KANJI ? 0 : c;
}

void jis_feed(struct jis *j, struct slice in, struct buf *out)
{
    for (size_t i = 0; i < in.n; i++) {
        uint8_t c = in.p[i];
        if (j->escape != NONE) {
            escape_step(j, c);
        } else if (c > ' ' && c < 0x7f) {
            graphic_step(j, c, out);
        } else if (c == ESC || c == SHIFT_OUT || c == SHIFT_IN) {
            *j = (struct jis){.set = j->set, .escape = c == ESC ? BEGUN : NONE, .shifted = c == SHIFT_OUT};
        } else {
            j->first = 0;
            buf_append_byte(out, c);
        }
    }
}
