#include "protocol/csv/csv.h"

#include "base/mem.h"

static bool is_line_end(uint8_t c)
{
    return c == '\r' || c == '\n';
}

struct slice csv_line_take(struct csv_cursor *at)
{
    size_t n = 0;
    while (n < at->rest.n && !is_line_end(at->rest.p[n]))
        n++;
    struct slice line = slice_first(at->rest, n);
    bool crlf = slice_istarts(slice_from(at->rest, n), SLICE_LITERAL("\r\n"));
    at->rest = slice_from(at->rest, n + (crlf ? 2 : 1));
    at->line++;
    return line;
}

static struct slice blanks_skip(struct slice text, uint8_t separator)
{
    while (text.n > 0 && text.p[0] != separator && (text.p[0] == ' ' || text.p[0] == '\t'))
        text = slice_from(text, 1);
    return text;
}

/* text: behind the opening quote. */
static int quoted_take(struct csv_cursor *at, struct slice text, uint8_t separator, struct csv_field *f,
                       struct err_detail *e)
{
    unsigned first_line = at->line;
    size_t n = 0;

    for (; n < text.n; n++) {
        bool last = n + 1 == text.n;
        if (text.p[n] == '"' && (last || text.p[n + 1] != '"'))
            break;
        at->line += text.p[n] == '\n' || (text.p[n] == '\r' && (last || text.p[n + 1] != '\n'));
        n += text.p[n] == '"';
    }
    if (n == text.n)
        return err_set(e, ERR_INVALID, "line %u: the closing quote is missing", first_line);
    *f = (struct csv_field){slice_first(text, n), true};
    at->rest = blanks_skip(slice_from(text, n + 1), separator);
    if (at->rest.n > 0 && at->rest.p[0] != separator && !is_line_end(at->rest.p[0]))
        return err_set(e, ERR_INVALID, "line %u: text follows a closing quote; write a quote inside quotes as \"\"",
                       first_line);
    return 0;
}

static int field_take(struct csv_cursor *at, uint8_t separator, struct csv_field *f, struct err_detail *e)
{
    struct slice text = blanks_skip(at->rest, separator);
    size_t n = 0;

    if (text.n > 0 && text.p[0] == '"')
        return quoted_take(at, slice_from(text, 1), separator, f, e);
    while (n < at->rest.n && at->rest.p[n] != separator && !is_line_end(at->rest.p[n]))
        n++;
    *f = (struct csv_field){slice_first(at->rest, n), false};
    at->rest = slice_from(at->rest, n);
    return 0;
}

int csv_record_read(struct csv_cursor *at, uint8_t separator, struct csv_record *r, struct err_detail *e)
{
    struct csv_cursor next = *at;

    if (slice_istarts(next.rest, SLICE_LITERAL("\ufeff"))) /* where two files were concatenated */
        next.rest = slice_from(next.rest, 3);
    for (r->n = 0;; next.rest = slice_from(next.rest, 1)) {
        if (r->n == CSV_FIELDS_MAX)
            return err_set(e, ERR_INVALID, "line %u: more than %d fields", at->line, CSV_FIELDS_MAX);
        ARRAY_GROW(r->fields, r->n, r->cap, 16);
        if (field_take(&next, separator, &r->fields[r->n], e) != 0)
            return ERR_INVALID;
        r->n++;
        if (next.rest.n == 0 || is_line_end(next.rest.p[0]))
            break;
    }
    csv_line_take(&next);
    *at = next;
    return 0;
}

void csv_record_close(struct csv_record *r)
{
    mem_free(r->fields);
    *r = (struct csv_record){0};
}
