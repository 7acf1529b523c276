#include "protocol/mime/quoted_printable.h"

enum { COLUMNS = 75 }; /* leaves room for the "=" of a soft line break */

static void byte_write(struct qp_encoder *q, uint8_t c, bool escape, struct buf *out)
{
    static const char hex[] = "0123456789ABCDEF";

    if (q->column + (escape ? 3 : 1) > COLUMNS) {
        buf_append_str(out, "=\r\n");
        q->column = 0;
    }
    if (escape || (c == '-' && q->column == 0)) {
        buf_append(out, (char[]){'=', hex[c >> 4], hex[c & 15]}, 3);
        q->column += 3;
    } else {
        buf_append_byte(out, c);
        q->column++;
    }
}

static void held_write(struct qp_encoder *q, bool at_line_end, struct buf *out)
{
    if (q->blank)
        byte_write(q, q->blank, at_line_end, out);
    if (q->cr)
        byte_write(q, '\r', true, out);
    q->blank = 0;
    q->cr = false;
}

void qp_encoder_feed(struct qp_encoder *q, struct slice in, struct buf *out)
{
    for (size_t i = 0; i < in.n; i++) {
        uint8_t c = in.p[i];
        if (c == '\n' && q->cr) {
            q->cr = false;
            held_write(q, true, out);
            buf_append_str(out, "\r\n");
            q->column = 0;
            continue;
        }
        if (c != '\r' || q->cr)
            held_write(q, false, out);
        if (c == '\r')
            q->cr = true;
        else if (c == ' ' || c == '\t')
            q->blank = c;
        else
            byte_write(q, c, c < ' ' || c > '~' || c == '=', out);
    }
}

void qp_encoder_end(struct qp_encoder *q, bool terminate, struct buf *out)
{
    held_write(q, true, out);
    if (terminate && q->column > 0)
        buf_append_str(out, "=\r\n");
    q->column = 0;
}
