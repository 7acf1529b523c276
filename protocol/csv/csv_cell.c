#include "protocol/csv/csv_cell.h"

#include "base/escape.h"

/* A spreadsheet that splits at semicolons ignores the quotes of all cells but the first, so a formula may also begin after one. */
void csv_cell_write(struct slice text, struct buf *out)
{
    struct buf line = {0};
    bool at_start = true;
    escape_text(text, ESCAPE_LINE, &line);
    text = buf_slice(&line);
    buf_append_byte(out, '"');
    for (size_t i = 0; i < text.n; i++) {
        uint8_t c = text.p[i];
        if (at_start && strchr("=+-@", c))
            buf_append_byte(out, '\'');
        if (c == '"')
            buf_append_byte(out, '"');
        buf_append_byte(out, c);
        at_start = c == ';' || (at_start && (c == ' ' || c == '"'));
    }
    buf_append_byte(out, '"');
    buf_close(&line);
}
