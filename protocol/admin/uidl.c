#include "protocol/admin/uidl.h"

/* One "%…". Returns what comes behind it, or no octets at all (p NULL) for something unknown. */
static struct slice variable_expand(struct slice format, uint32_t uid, uint32_t uidvalidity, struct slice file,
                                    struct buf *out)
{
    enum { WIDTH_MAX = 20 };
    int width = 0;
    bool hex = false;
    for (; format.n && ((format.p[0] >= '0' && format.p[0] <= '9') || format.p[0] == 'X');
         format = slice_from(format, 1))
        if (format.p[0] == 'X')
            hex = true;
        else if ((width = 10 * width + format.p[0] - '0') > WIDTH_MAX)
            return slice_make(NULL, 0);
    uint8_t what = format.n ? format.p[0] : 0;
    if (what == 'f')
        buf_append_slice(out, file);
    else if (what == 'u' || what == 'v')
        buf_printf(out, hex ? "%0*x" : "%0*u", width, what == 'u' ? uid : uidvalidity);
    else
        return slice_make(NULL, 0);
    return slice_from(format, 1);
}

bool uidl_expand(struct slice format, uint32_t uid, uint32_t uidvalidity, struct slice file, struct buf *out)
{
    while (format.n) {
        size_t n = slice_find(format, '%');
        buf_append(out, format.p, n);
        if (n == format.n)
            return true;
        format = variable_expand(slice_from(format, n + 1), uid, uidvalidity, file, out);
        if (!format.p)
            return false;
    }
    return true;
}
