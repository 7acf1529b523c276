#include "protocol/imap/search_charset.h"

#include "base/utf8.h"

/* After ENABLE UTF8=ACCEPT, JavaMail 1.6 sends the low byte of each UTF-16 unit and no CHARSET. For Western European text
 * that is ISO-8859-1. Control characters show that the text was in another script and is lost. */
static bool latin1_decode(struct slice text, struct buf *out)
{
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        if (c < ' ' || (c >= 0x7f && c < 0xa0))
            return false;
        if (c >= 0x80)
            buf_append_byte(out, (uint8_t)(0xc0 | c >> 6));
        buf_append_byte(out, c >= 0x80 ? c & 0xbf : c);
    }
    return true;
}

bool search_charset_convert(struct charset *charset, struct arena *a, struct slice *text)
{
    AUTO_BUF out = {};
    bool converted = true;
    if (text->n == 0 || ((charset == NULL || charset->is_utf8) && utf8_valid(*text)))
        return true;
    if (charset == NULL) {
        converted = latin1_decode(*text, &out);
    } else if (charset->is_utf8) {
        converted = false;
    } else {
        charset_feed(charset, *text, &out);
        charset_end(charset, &out);
    }
    if (converted)
        *text = arena_copy(a, buf_slice(&out));
    return converted;
}
