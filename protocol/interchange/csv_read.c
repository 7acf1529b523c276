/* Converts the rows of a contact CSV to vCards. What has no property goes into the note, so that nothing is lost. */
#include "base/civil.h"
#include "protocol/interchange/card.h"
#include "protocol/interchange/columns.h"
#include "protocol/interchange/internal.h"

#include <ctype.h>
#include <stdio.h>
#include <time.h>

enum { COLUMNS_MAX = 512, HEADER_LINES_MAX = 10 };

struct table {
    struct card_file file;
    struct arena arena, scratch;
    struct csv_cursor rows;
    struct csv_record record;
    uint8_t separator;
    size_t n, known;
    struct column column[COLUMNS_MAX];
    struct slice title[COLUMNS_MAX];
    bool has_date_order, is_day_first;
    unsigned malformed; /* rows, in this pass */
    struct buf notes;
};

/* Without doubled quotes, and without the apostrophes of csv_cell_write. */
static struct slice cell(struct table *t, size_t i)
{
    const struct csv_field f = i < t->record.n ? t->record.fields[i] : (struct csv_field){0};
    uint8_t *text = arena_alloc(&t->scratch, f.text.n + 1);
    size_t n = 0;
    bool at_start = true;
    for (size_t k = 0; k < f.text.n; k++) {
        const uint8_t c = f.text.p[k];
        if (!(at_start && c == '\'' && k + 1 < f.text.n && strchr("=+-@", f.text.p[k + 1])))
            text[n++] = c;
        at_start = c == ';' || c == '\n' || (at_start && (c == ' ' || c == '"'));
        k += f.quoted && c == '"';
    }
    while (n && isspace(text[n - 1]))
        n--;
    return slice_trim(slice_make(text, n));
}

/* ---- the header ---- */

static void header_try(struct table *t, struct csv_cursor at, uint8_t separator)
{
    size_t known = 0;
    bool names_person = false;
    if (csv_record_read(&at, separator, &t->record, NULL) != 0 || t->record.n > COLUMNS_MAX)
        return;
    for (size_t i = 0; i < t->record.n; i++) {
        const struct column c = column_find(cell(t, i));
        known += c.group != NULL;
        names_person |=
            (column_is(c.group, "N") && c.part < 2) || column_is(c.group, "FN") || column_is(c.group, "EMAIL");
    }
    if (known <= t->known || !names_person)
        return;
    t->known = known;
    t->rows = at;
    t->separator = separator;
    t->file.format = "outlook";
    for (t->n = 0; t->n < t->record.n; t->n++) {
        t->title[t->n] = arena_copy(&t->arena, cell(t, t->n));
        t->column[t->n] = column_find(t->title[t->n]);
        if (t->column[t->n].number && t->column[t->n].part == 0 && t->column[t->n].group->property)
            t->file.format = "google";
    }
}

static int header_find(struct table *t, struct slice text, struct err_detail *e)
{
    for (struct csv_cursor at = {text, 1}; at.rest.n && at.line <= HEADER_LINES_MAX && t->known < 2; csv_line_take(&at))
        for (const char *separator = ",;\t|"; *separator; separator++)
            header_try(t, at, (uint8_t)*separator);
    return t->known ? 0
                    : err_set(e, ERR_NOTFOUND,
                              "it is neither vCard nor CSV with columns such as First Name and E-mail Address");
}

/* ---- dates ---- */

static bool is_date(const struct column_group *g)
{
    return column_is(g, "BDAY") || column_is(g, "X-ANNIVERSARY");
}

static bool date_split(struct slice text, int number[3])
{
    size_t n = 0;
    number[0] = number[1] = number[2] = 0;
    for (size_t i = 0; i < text.n && !(n == 2 && number[2] && strchr(" T", text.p[i])); i++) {
        if (isdigit(text.p[i]) && number[n] < 1000)
            number[n] = number[n] * 10 + text.p[i] - '0';
        else if (i == 0 || !strchr("/.-", text.p[i]) || ++n == 3)
            return false;
    }
    return n == 2;
}

/* An unclosed quote is followed to the end of the file, so after many malformed rows a row must end with its line. */
static int row_read(struct table *t, struct csv_cursor *at, struct err_detail *e)
{
    enum { MALFORMED_MAX = 100 };
    if (t->malformed < MALFORMED_MAX) {
        const int rc = csv_record_read(at, t->separator, &t->record, e);
        t->malformed += rc != 0;
        return rc;
    }
    struct csv_cursor next = *at;
    struct csv_cursor line = {csv_line_take(&next), at->line};
    const int rc = csv_record_read(&line, t->separator, &t->record, e);
    if (rc == 0)
        *at = next;
    return rc;
}

static void date_order_find(struct table *t)
{
    const char *given = t->file.reader->date_order;
    bool is_month_first = false;
    int number[3];
    for (struct csv_cursor at = t->rows; at.rest.n && !given; arena_reset(&t->scratch)) {
        if (row_read(t, &at, NULL) != 0)
            csv_line_take(&at);
        for (size_t i = 0; i < t->n; i++) {
            const struct slice text = is_date(t->column[i].group) ? cell(t, i) : SLICE_LITERAL("");
            if (!date_split(text, number) || number[0] > 31 || number[0] == number[1])
                continue;
            t->is_day_first |= number[0] > 12 || slice_find(text, '.') < text.n;
            is_month_first |= number[1] > 12;
        }
    }
    t->is_day_first |= given && given[0] == 'd';
    t->has_date_order = given || t->is_day_first != is_month_first;
}

/* As spreadsheets write it: with the month's name, or as a count of days. */
static bool other_date_split(struct table *t, struct slice text, int number[3])
{
    static const char *const formats[] = {"%d %b %Y", "%d-%b-%Y", "%b %d, %Y"};
    enum { DAYS_TO_1970 = 25569 };
    struct civil_date d = {0};
    uint64_t days;
    if (text.n == 5 && slice_u64(text, UINT16_MAX, &days) == 0)
        d = civil_date_of_day((int64_t)days - DAYS_TO_1970);
    for (size_t i = 0; i < sizeof formats / sizeof formats[0]; i++) {
        struct tm tm = {0};
        if (strptime(arena_str(&t->scratch, text), formats[i], &tm))
            d = (struct civil_date){tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday};
    }
    memcpy(number, (int[]){d.year, d.month, d.day}, 3 * sizeof *number);
    return d.year >= 1000;
}

/* False: it is not understood. Outlook writes 0/0/00 for none. */
static bool date_convert(struct table *t, struct slice *text)
{
    int number[3];
    char iso[48] = "";
    if (!date_split(*text, number) && !other_date_split(t, *text, number))
        return text->n <= 7 && slice_istarts(*text, SLICE_LITERAL("--"));
    const bool is_day_first = number[0] > 12 || (t->is_day_first && number[1] <= 12);
    const struct civil_date d = number[0] > 31
                                    ? (struct civil_date){number[0], number[1], number[2]}
                                    : (struct civil_date){number[2], number[is_day_first], number[!is_day_first]};
    if (d.month && (d.year < 1000 || d.month > 12 || d.day < 1 || d.day > civil_month_length(d.year, d.month)))
        return false;
    if (d.month)
        snprintf(iso, sizeof iso, "%04d-%02d-%02d", d.year, d.month, d.day);
    *text = arena_copy(&t->scratch, slice_str(iso));
    return true;
}

/* ---- rows ---- */

static void note_add(struct table *t, struct slice title, struct slice text)
{
    if (text.n == 0 || slice_eq(text, SLICE_LITERAL("Unspecified")))
        return;
    buf_append_str(&t->notes, buf_len(&t->notes) ? "\n" : "");
    buf_append_slice(&t->notes, title);
    buf_append_str(&t->notes, title.n ? ": " : "");
    buf_append_slice(&t->notes, text);
}

static struct slice value_take(struct slice *rest, const char *separator)
{
    const uint8_t *end = rest->n ? memmem(rest->p, rest->n, separator, strlen(separator)) : NULL;
    const struct slice value = slice_first(*rest, end ? (size_t)(end - rest->p) : rest->n);
    *rest = slice_from(*rest, value.n + strlen(separator));
    return slice_trim(value);
}

static void categories_add(struct ical_node *card, const struct column_group *g, struct slice rest)
{
    struct buf list = {0};
    while (rest.n) {
        const struct slice name = value_take(&rest, g->written_for == COLUMNS_GOOGLE ? ":::" : ";");
        if (name.n == 0 || slice_istarts(name, SLICE_LITERAL("* my")))
            continue;
        buf_append_str(&list, buf_len(&list) ? "," : "");
        ical_escape(slice_from(name, slice_istarts(name, SLICE_LITERAL("* ")) ? 2 : 0), &list);
    }
    if (buf_len(&list))
        ical_add(card, "CATEGORIES", buf_slice(&list));
    buf_close(&list);
}

static void label_apply(struct ical_node *p, struct slice label)
{
    static const char *const types[][2] = {{"*", "PREF"},  {"Mobile", "CELL"}, {"Home", "HOME"},  {"Work", "WORK"},
                                           {"Fax", "FAX"}, {"Pager", "PAGER"}, {"Other", "OTHER"}};
    for (struct slice word; p && (word = slice_word(&label)).n;) {
        for (size_t i = 0; i < sizeof types / sizeof types[0]; i++)
            word = slice_ieq(word, slice_str(types[i][0])) ? slice_str(types[i][1]) : word;
        ical_param_add(p, "TYPE", word);
    }
}

/* Google puts the values that have one label into one cell. */
static void values_add(struct ical_node *card, const struct column_group *g, struct slice rest[PARTS])
{
    struct slice part[PARTS], label = {0};
    for (size_t left = 1; left;) {
        left = 0;
        for (size_t k = 0; k < PARTS; k++) {
            part[k] = value_take(&rest[k], ":::");
            left += rest[k].n;
        }
        label = part[PART_LABEL].n ? part[PART_LABEL] : label;
        if (part[2].n == 0)
            part[2] = part[PART_FORMATTED];
        struct ical_node *p = card_add(card, g->property, g->types, part, column_parts(g));
        label_apply(p, label);
        if (ical_is(p, "PHOTO"))
            ical_param_set(p, "VALUE", SLICE_LITERAL("uri"));
    }
}

/* Takes the cells of the group that begins at column i. Outlook has X.500 names in place of colleagues' addresses. */
static void group_convert(struct table *t, size_t i, struct slice *cells, struct ical_node *card)
{
    const struct column_group *g = t->column[i].group;
    struct slice part[PARTS] = {0};
    for (size_t k = i; k < t->n; k++)
        if (t->column[k].group == g && t->column[k].number == t->column[i].number && !part[t->column[k].part].n) {
            part[t->column[k].part] = cells[k];
            cells[k].n = 0;
        }
    if (column_is(g, "NOTE"))
        note_add(t, SLICE_LITERAL(""), part[0]);
    else if (column_is(g, "CATEGORIES"))
        categories_add(card, g, part[0]);
    else if ((is_date(g) && !date_convert(t, &part[0])) || slice_istarts(part[0], SLICE_LITERAL("/o=")))
        note_add(t, t->title[i], part[0]);
    else if (g->property)
        values_add(card, g, part);
}

static const char *cell_refusal(const struct table *t, const struct column_group *g, struct slice text)
{
    int n[3];
    if (is_date(g) && !t->has_date_order && date_split(text, n) && n[0] <= 12 && n[1] <= 12 && n[0] != n[1] &&
        n[2] >= 1000)
        return "a date is ambiguous: add --date-order dmy or mdy";
    if (column_is(g, "TEL") && text.n && isdigit(text.p[0]) && memmem(text.p, text.n, "E+", 2))
        return "a spreadsheet has rounded a telephone number";
    return NULL;
}

/* Returns the reason for a refusal, or NULL. */
static const char *row_convert(struct table *t, unsigned line)
{
    struct slice cells[COLUMNS_MAX] = {0};
    struct ical_node *card = card_new(&t->scratch);
    size_t titles = 0;
    for (size_t i = t->n; i < t->record.n; i++)
        if (cell(t, i).n)
            return "the row has more fields than the header";
    for (size_t i = 0; i < t->n; i++) {
        cells[i] = cell(t, i);
        titles += slice_eq(cells[i], t->title[i]);
        const char *refusal = cell_refusal(t, t->column[i].group, cells[i]);
        if (refusal)
            return refusal;
    }
    if (t->record.n == 1 && t->n > 2 && cells[0].n)
        return "the row has only one field";
    buf_clear(&t->notes);
    for (size_t i = 0; i < t->n; i++)
        if (t->column[i].group && cells[i].n)
            group_convert(t, i, cells, card);
    for (size_t i = 0; i < t->n; i++)
        note_add(t, t->title[i], cells[i]);
    if (buf_len(&t->notes))
        ical_add_text(card, "NOTE", buf_slice(&t->notes));
    if (card->first != card->last && titles < t->n)
        card_emit(&t->file, card, line);
    return NULL;
}

static void rows_convert(struct table *t)
{
    for (struct csv_cursor at = t->rows; at.rest.n; arena_reset(&t->scratch)) {
        struct err_detail why;
        struct interchange_item odd = {.line = at.line, .refusal = why.text};
        if (row_read(t, &at, &why) == 0)
            odd.refusal = row_convert(t, odd.line);
        else
            csv_line_take(&at);
        if (odd.refusal)
            t->file.reader->item(t->file.reader, &odd);
    }
}

int interchange_csv_read(struct interchange_reader *r, struct slice text, struct err_detail *e)
{
    struct table t = {.file.reader = r};
    int rc = text_recode(r, &t.arena, SLICE_LITERAL(""), &text) ? header_find(&t, text, e)
                                                                : err_set(e, ERR_INVALID, NEEDS_CHARSET);
    if (rc == 0) {
        date_order_find(&t);
        t.malformed = 0;
        rows_convert(&t);
    }
    number_map_close(&t.file.seen);
    csv_record_close(&t.record);
    buf_close(&t.notes);
    arena_close(&t.arena);
    arena_close(&t.scratch);
    return rc;
}
