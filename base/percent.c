#include "base/percent.h"

#include "base/hash.h"

void percent_encode(struct slice text, const char *keep, struct buf *out)
{
    static const char digits[] = "0123456789ABCDEF";
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        if (c != 0 && strchr(keep, c))
            buf_append_byte(out, c);
        else
            buf_append(out, (const char[]){'%', digits[c >> 4], digits[c & 15]}, 3);
    }
}

bool percent_decode(struct slice text, uint8_t *out, size_t *n_r)
{
    bool well_formed = true;
    size_t n = 0;
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        int high = c == '%' && text.n - i > 2 ? hex_value(text.p[i + 1]) : -1;
        int low = high < 0 ? -1 : hex_value(text.p[i + 2]);
        if (low >= 0) {
            c = (uint8_t)(high * 16 + low);
            i += 2;
        } else if (c == '%') {
            well_formed = false;
        }
        out[n++] = c;
    }
    *n_r = n;
    return well_formed;
}

bool percent_decode_append(struct slice text, struct buf *out)
{
    size_t n;
    bool well_formed = percent_decode(text, buf_reserve(out, text.n), &n);
    buf_commit(out, n);
    return well_formed;
}
