#include "protocol/csv/csv_name.h"

#include "protocol/admin/display_name.h"
#include "protocol/admin/invisible.h"

static void field_append(const struct csv_field *f, struct buf *out)
{
    struct slice text = invisible_trim(f->text);
    bool marked = text.n > 1 && text.p[0] == '\'' && strchr("=+-@", text.p[1]); /* as text, for spreadsheets */
    bool gap = true;
    for (size_t i = marked; i < text.n; i++) {
        if (strchr(" \t\r\n", text.p[i])) {
            gap = true;
            continue;
        }
        if (gap && buf_len(out))
            buf_append_byte(out, ' ');
        gap = false;
        buf_append_byte(out, text.p[i]);
        i += f->quoted && text.p[i] == '"'; /* it is doubled */
    }
}

/* Of the first such column that has a value. */
static void part_append(const struct csv_header *h, const struct csv_record *row, enum csv_name_part part,
                        struct buf *out)
{
    size_t before = buf_len(out);
    for (size_t i = 0; i < h->n && i < row->n && buf_len(out) == before; i++)
        if (h->columns[i].name_part == part)
            field_append(&row->fields[i], out);
}

bool csv_name_read(const struct csv_header *h, const struct csv_record *row, struct buf *out)
{
    struct slice name;
    part_append(h, row, CSV_DISPLAY_NAME, out);
    if (buf_len(out) == 0) {
        part_append(h, row, CSV_FIRST_NAME, out);
        part_append(h, row, CSV_LAST_NAME, out);
    }
    return display_name_parse(buf_slice(out), &name);
}
