#include "ctl/table.h"

#include "base/err.h"
#include "base/escape.h"

#include <utf8proc.h>

/* The next character, one octet for what is not UTF-8. Returns its octets. */
static size_t character(const char *text, utf8proc_int32_t *c_r)
{
    utf8proc_ssize_t n = 0;

    while (n < 4 && text[n] && text[n] != '\n') /* a cell that is being added has no NUL yet */
        n++;
    n = utf8proc_iterate((const utf8proc_uint8_t *)text, n, c_r);
    if (n > 0)
        return (size_t)n;
    *c_r = -1;
    return 1;
}

size_t text_width(const char *text)
{
    size_t width = 0;

    while (*text && *text != '\n') {
        utf8proc_int32_t c;
        text += character(text, &c);
        width += c < 0 ? 1 : (size_t)utf8proc_charwidth(c);
    }
    return width;
}

void table_init(struct table *t, unsigned columns, const char *const *titles, const bool *right)
{
    ENSURE(columns > 0 && columns <= TABLE_COLUMNS_MAX);
    *t = (struct table){.columns = columns};
    for (unsigned i = 0; i < columns; i++) {
        t->right[i] = right[i];
        table_cell(t, titles[i]);
    }
}

/* Widens the column for each of the cell's lines. */
static void cell_add(struct table *t, struct slice text, bool has_lines)
{
    size_t *width = &t->width[t->n++ % t->columns];

    text = text.n ? text : SLICE_LITERAL("-");
    while (text.n > 0) {
        struct slice line = slice_first(text, has_lines ? slice_find(text, '\n') : text.n);
        size_t before = buf_len(&t->cells);
        text = slice_from(text, line.n + 1);
        escape_text(line, ESCAPE_LINE, &t->cells);
        buf_append_byte(&t->cells, text.n ? '\n' : '\0');
        size_t w = text_width((const char *)buf_slice(&t->cells).p + before);
        if (w > *width)
            *width = w;
    }
}

void table_cell(struct table *t, const char *text)
{
    cell_add(t, slice_str(text), false);
}

void table_cell_lines(struct table *t, const char *text)
{
    cell_add(t, slice_str(text), true);
}

static void spaces(struct buf *out, size_t n)
{
    while (n-- > 0)
        buf_append_byte(out, ' ');
}

/* The lines of a cell after its first. */
static void further_lines_write(const char *cell, size_t indent, struct buf *out)
{
    while ((cell = strchr(cell, '\n')) != NULL) {
        size_t n = strcspn(++cell, "\n");
        spaces(out, n ? indent : 0);
        buf_append(out, cell, n);
        buf_append_byte(out, '\n');
    }
}

void table_write(const struct table *t, struct buf *out)
{
    const char *cell = (const char *)buf_slice(&t->cells).p;
    AUTO_BUF below = {};

    for (size_t i = 0, indent = 0; i < t->n; i++, cell += strlen(cell) + 1) {
        size_t column = i % t->columns;
        size_t room = t->width[column] - text_width(cell);

        spaces(out, t->right[column] ? room : 0);
        buf_append(out, cell, strcspn(cell, "\n"));
        further_lines_write(cell, indent, &below);
        indent += t->width[column] + TABLE_GAP;
        if (column + 1 < t->columns) {
            spaces(out, (t->right[column] ? 0 : room) + TABLE_GAP);
            continue;
        }
        buf_append_byte(out, '\n');
        buf_append_slice(out, buf_slice(&below));
        buf_clear(&below);
        indent = 0;
    }
}

void table_write_list(const struct table *t, struct buf *out)
{
    const char *title = (const char *)buf_slice(&t->cells).p, *cell = title;
    size_t widest = 0;

    for (unsigned i = 0; i < t->columns; i++, cell += strlen(cell) + 1)
        if (text_width(cell) > widest)
            widest = text_width(cell);
    for (size_t i = t->columns; i < t->n; i++) {
        buf_append_str(out, title);
        spaces(out, widest - text_width(title) + TABLE_GAP);
        buf_append(out, cell, strcspn(cell, "\n"));
        buf_append_byte(out, '\n');
        further_lines_write(cell, widest + TABLE_GAP, out);
        title += strlen(title) + 1;
        cell += strlen(cell) + 1;
    }
}

void table_close(struct table *t)
{
    buf_close(&t->cells);
}
