#include "protocol/csv/csv_table.h"

#include "base/escape.h"
#include "base/utf8.h"
#include "protocol/csv/csv_name.h"
#include "protocol/admin/invisible.h"
#include "protocol/admin/size.h"
#include "protocol/csv/csv_provider.h"
#include "protocol/csv/shadow.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum {
    QUOTED_MAX = 60,         /* bytes of a value that a message repeats */
    TITLES_NOTED = 20,       /* ignored columns that a note names */
    BARE_QUOTA_MIN = 1000000 /* a smaller number without a unit is unlikely to mean bytes */
};

/* Things that may happen on many lines, and get one note. */
enum remark {
    REMARK_COMMENTED,
    REMARK_NOT_COMMENT,
    REMARK_NO_VALUES,
    REMARK_UNNAMED,
    REMARK_NO_DOMAIN,
    REMARK_DUPLICATE,
    REMARK_APOSTROPHE,
    REMARK_PADDING,
    REMARK_SPACES_KEPT,
    REMARK_SPACES_DROPPED,
    REMARK_MASKED,
    REMARK_ROUNDED,
    REMARK_DIGEST,
    REMARK_NAME,
    REMARK_GUEST,
    REMARK_NO_MAILBOX,
    REMARK_DELETED,
    REMARK_ODD_PROXY,
    REMARK_EXPIRY,
    REMARK_ODD_QUOTA,
    REMARK_EXTRA_FIELDS,
    REMARK_NETWORKS,
    REMARKS
};
static const char *const remark_texts[REMARKS] = {
    [REMARK_COMMENTED] = "skipped as a comment. If the # belongs to the first value, put that value in quotes",
    [REMARK_NOT_COMMENT] = "the # was read as the start of the password, not of a comment",
    [REMARK_NO_VALUES] = "skipped, because only ignored columns have values",
    [REMARK_UNNAMED] = "a value in a column without a name was ignored",
    [REMARK_NO_DOMAIN] = "a name without a domain was ignored in favor of the address in another column",
    [REMARK_DUPLICATE] = "skipped as a duplicate of an earlier line",
    [REMARK_APOSTROPHE] = "the apostrophe that marks a value as text for spreadsheets was removed",
    [REMARK_PADDING] = "the space after the separator, which the header line also has, is not part of the password",
    [REMARK_SPACES_KEPT] = "the password starts or ends with a space, which was kept",
    [REMARK_SPACES_DROPPED] = "spaces at the end of the line are not part of the password. Use quotes to keep them",
    [REMARK_MASKED] = "**** stands for a password that was not exported, and was read as an empty field",
    [REMARK_ROUNDED] = "the password looks like a number that a spreadsheet has rounded, and was used as written",
    [REMARK_DIGEST] = ("the password looks like a hexadecimal digest, but was read as plaintext. A digest belongs in a "
                       "\"hash\" column, after a scheme such as {SHA1}"),
    [REMARK_NAME] = "the name was ignored: it is not UTF-8, is longer than 255 bytes, or has invisible characters",
    [REMARK_GUEST] = "skipped as a guest",
    [REMARK_NO_MAILBOX] = "skipped as a user whose primary address is below onmicrosoft.com",
    [REMARK_DELETED] = "skipped as a deleted user",
    [REMARK_ODD_PROXY] = "a proxy address that is not a mail address was ignored",
    [REMARK_EXPIRY] = "the account has an expiry date, so a new user is blocked. See: mailctl user unlock",
    [REMARK_ODD_QUOTA] = "the storage limit is not a size, and was ignored",
    [REMARK_EXTRA_FIELDS] = "extra fields other than nologin, allow_nets and a fixed storage quota were ignored",
    [REMARK_NETWORKS] = "allow_nets applies to new users. For existing ones, give the file to mailctl user import",
};

struct reading {
    struct csv_table *table;
    enum csv_use use;
    struct csv_header header;
    struct csv_record record;
    unsigned line; /* of the record */
    struct err_detail *error;
    struct {
        unsigned first_line, count;
    } remarks[REMARKS];
};

/* ---- messages ---- */

static void remark(struct reading *r, enum remark kind, unsigned line)
{
    if (r->remarks[kind].count++ == 0 || line < r->remarks[kind].first_line)
        r->remarks[kind].first_line = line;
}

static const char *quoted(struct reading *r, struct slice text)
{
    struct buf b = {0};
    buf_append_byte(&b, '"');
    escape_text(slice_first(text, QUOTED_MAX), ESCAPE_LINE, &b);
    buf_append_str(&b, text.n > QUOTED_MAX ? "...\"" : "\"");
    const char *out = arena_str(&r->table->arena, buf_slice(&b));
    buf_close(&b);
    return out;
}

static void note_add(struct csv_table *t, struct buf *text)
{
    if (buf_len(text) == 0)
        return;
    buf_append_byte(text, '.');
    t->notes = mem_realloc(t->notes, (t->n_notes + 1) * sizeof *t->notes);
    t->notes[t->n_notes++] = arena_str(&t->arena, buf_slice(text));
    buf_close(text);
}

int csv_table_refuse(struct csv_table *t, const struct err_detail *e)
{
    struct buf b = {0};
    if (!t->skips_invalid)
        return ERR_INVALID;
    t->n_skipped++;
    buf_append_str(&b, "Skipped ");
    escape_text(slice_str(e->text), ESCAPE_LINE, &b);
    note_add(t, &b);
    return 0;
}

static void notes_write(struct reading *r)
{
    const struct csv_header *h = &r->header;
    struct buf b = {0};
    size_t ignored = 0;

    if (h->assumed)
        buf_append_str(&b, "The file has no header line: its columns were read as user and quota");
    note_add(r->table, &b);
    if (h->title_line > 0)
        buf_printf(&b, "The table starts on line %u: the text above it was ignored", h->line);
    note_add(r->table, &b);
    for (const struct csv_column *c = h->columns; c && c < h->columns + h->n; c++)
        if (c->key == CSV_IGNORED && !c->name_part && !c->provider && c->title.n > 0 && ignored++ < TITLES_NOTED)
            buf_printf(&b, "%s%s", ignored == 1 ? "Ignored columns: " : ", ", quoted(r, c->title));
    if (ignored > TITLES_NOTED)
        buf_printf(&b, " and %zu more", ignored - TITLES_NOTED);
    note_add(r->table, &b);
    for (size_t i = 0; i < REMARKS; i++) {
        if (r->remarks[i].count == 1)
            buf_printf(&b, "Line %u: %s", r->remarks[i].first_line, remark_texts[i]);
        else if (r->remarks[i].count > 1)
            buf_printf(&b, "Line %u and %u more: %s", r->remarks[i].first_line, r->remarks[i].count - 1,
                       remark_texts[i]);
        note_add(r->table, &b);
    }
}

/* ---- values ---- */

void csv_value_wipe(const char *value)
{
    if (value)
        mem_wipe((void *)(uintptr_t)value, strlen(value));
}

static void row_wipe(const struct csv_row *row)
{
    csv_value_wipe(row->value[CSV_PASSWORD]);
    csv_value_wipe(row->value[CSV_HASH]);
}

static const char *value_copy(struct reading *r, struct slice text, bool in_quotes)
{
    char *copy = arena_alloc(&r->table->arena, text.n + 1);
    size_t n = 0;
    for (size_t i = 0; i < text.n; i++) {
        copy[n++] = (char)text.p[i];
        i += in_quotes && text.p[i] == '"';
    }
    copy[n] = '\0';
    return copy;
}

/* Spaces around a password may be padding or part of it. apply does not guess. Tables for import have always kept them,
 * except at the end of a line. */
static int password_trim(struct reading *r, size_t column, struct slice *text)
{
    struct slice padding = r->header.columns[column].padding;

    if (r->record.fields[column].quoted)
        return 0;
    if (padding.n > 0 && slice_istarts(*text, padding)) {
        *text = slice_from(*text, padding.n);
        remark(r, REMARK_PADDING, r->line);
    }
    if (!text->p || slice_trim(*text).n == text->n)
        return 0;
    if (r->use == CSV_APPLY)
        return err_set(
            r->error, ERR_INVALID,
            "line %u: the password starts or ends with white space: remove it, or put the password in quotes", r->line);
    if (column + 1 == r->record.n && text->p[text->n - 1] == ' ')
        remark(r, REMARK_SPACES_DROPPED, r->line);
    while (column + 1 == r->record.n && text->n > 0 && text->p[text->n - 1] == ' ')
        text->n--;
    if (slice_trim(*text).n < text->n)
        remark(r, REMARK_SPACES_KEPT, r->line);
    return 0;
}

static bool is_plaintext(struct slice hash)
{
    return slice_istarts(hash, SLICE_LITERAL("{PLAIN}")) || slice_istarts(hash, SLICE_LITERAL("{CLEAR"));
}

/* The part of a field that is its value; empty if there is none. */
static int field_trim(struct reading *r, size_t column, struct slice *text_r)
{
    const struct csv_field *f = &r->record.fields[column];
    enum csv_key key = r->header.columns[column].key;
    struct slice text = invisible_trim(f->text);

    *text_r = f->text;
    if (key == CSV_PASSWORD && (text.n > 0 || f->quoted))
        return password_trim(r, column, text_r);
    if (key == CSV_HASH && is_plaintext(text)) {
        *text_r = slice_from(f->text, (size_t)(text.p - f->text.p));
        return password_trim(r, column, text_r);
    }
    if (f->quoted && (key == CSV_FROM || key == CSV_LOGIN))
        return 0;
    bool marked = text.n > 1 && text.p[0] == '\'' && strchr("=+-@", text.p[1]) && key != CSV_FROM && key != CSV_LOGIN;
    if (marked)
        remark(r, REMARK_APOSTROPHE, r->line);
    *text_r = slice_from(text, marked);
    return 0;
}

static int quota_parse(struct reading *r, char unit, struct slice text, const char **value_r)
{
    const char *problem = NULL;
    char with_unit[QUOTED_MAX + 2];
    uint64_t bytes = 0;
    bool bare = text.p[text.n - 1] >= '0' && text.p[text.n - 1] <= '9';
    bool unlimited = slice_ieq(text, SLICE_LITERAL("unlimited")) || slice_ieq(text, SLICE_LITERAL("none")) ||
                     slice_ieq(text, SLICE_LITERAL("no limit")) || slice_eq(text, SLICE_LITERAL("--"));

    snprintf(with_unit, sizeof with_unit, "%.*s%c", (int)slice_first(text, QUOTED_MAX).n, (const char *)text.p,
             bare ? unit : '\0');
    int rc = unlimited ? 0 : text.n > QUOTED_MAX ? ERR_INVALID : size_parse(with_unit, &bytes);
    if (rc == ERR_CONFLICT)
        problem = "is ambiguous: write it without a thousands separator, or with fewer decimals";
    else if (rc != 0)
        problem = "is not a size such as 500M, 1.5G or 0 for no limit";
    else if (bare && !unit && bytes > 0 && bytes < BARE_QUOTA_MIN)
        problem = "has no unit: add one, as in 500M or 10G, or name the column \"quota (MB)\"";
    if (problem && r->header.assumed) /* the column may hold passwords */
        return err_set(r->error, ERR_INVALID,
                       "line %u: the second field is not a quota such as 10G: add a header line that names the columns",
                       r->line);
    if (problem)
        return err_set(r->error, ERR_INVALID, "line %u: the quota %s %s", r->line, quoted(r, text), problem);
    struct buf b = {0};
    size_write(bytes, &b);
    *value_r = arena_str(&r->table->arena, buf_slice(&b));
    buf_close(&b);
    return 0;
}

/* Two columns may have the same meaning, such as "username" and "email". */
static int value_merge(struct reading *r, size_t column, const char *value, struct csv_row *row)
{
    const struct csv_column *c = &r->header.columns[column];
    const char *earlier = row->value[c->key];

    if (earlier && c->key == CSV_USER && !strchr(earlier, '@') != !strchr(value, '@')) {
        remark(r, REMARK_NO_DOMAIN, r->line);
        row->value[c->key] = strchr(value, '@') ? value : earlier;
        return 0;
    }
    bool differ = earlier && (c->key == CSV_USER ? strcasecmp : strcmp)(earlier, value) != 0;
    csv_value_wipe(earlier);
    row->value[c->key] = value;
    if (differ)
        return err_set(r->error, ERR_INVALID,
                       "line %u: column %s and an earlier one both give the %s, and they differ: rename the column "
                       "that should be ignored",
                       r->line, quoted(r, c->title), csv_key_name(c->key));
    return 0;
}

static int field_take(struct reading *r, size_t column, struct csv_row *row)
{
    const struct csv_column *c = &r->header.columns[column];
    bool for_old_server = r->use == CSV_IMPORT && (c->key == CSV_FROM || c->key == CSV_LOGIN || c->key == CSV_PASSWORD);
    const char *value = "";
    struct slice text;

    if (field_trim(r, column, &text) != 0)
        return ERR_INVALID;
    if (text.n == 0)
        return 0;
    if (!for_old_server && !utf8_valid(text))
        return err_set(r->error, ERR_INVALID, "line %u: the %s is not valid UTF-8: save the file as \"CSV UTF-8\"",
                       r->line, csv_key_name(c->key));
    if (c->key != CSV_QUOTA) {
        value = value_copy(r, text, r->record.fields[column].quoted);
    } else if (quota_parse(r, c->unit, text, &value) != 0) {
        if (c->read_only)
            remark(r, REMARK_ODD_QUOTA, r->line);
        return c->read_only ? 0 : ERR_INVALID;
    }
    return value_merge(r, column, value, row);
}

/* ---- the password column ---- */

/* As in 4.83920175648E+15. */
static bool is_rounded_number(const char *text)
{
    static const char digits[] = "0123456789";

    if (strspn(text, digits) != 1)
        return false;
    text++;
    if (*text == '.' || *text == ',')
        text += 1 + strspn(text + 1, digits);
    return strncasecmp(text, "E+", 2) == 0 && strlen(text) > 3 && strspn(text + 2, digits) == strlen(text + 2);
}

static bool is_hex_digest(const char *text)
{
    size_t n = strspn(text, "0123456789abcdefABCDEF");
    return text[n] == '\0' && (n == 32 || n == 40 || n == 64 || n == 128);
}

static int password_to_hash(struct reading *r, const char *function, struct csv_row *row)
{
    static const char *const schemes[][2] = {
        {"SHA-1", "{SHA1}"}, {"SHA1", "{SHA1}"}, {"MD5", "{PLAIN-MD5}"}, {"crypt", "{CRYPT}"}};
    const char *digest = row->value[CSV_PASSWORD];

    if (row->value[CSV_HASH])
        return err_set(r->error, ERR_INVALID, "line %u: the row has both a hash and a hashed password", r->line);
    for (size_t i = 0; i < sizeof schemes / sizeof schemes[0]; i++) {
        if (strcasecmp(function, schemes[i][0]) != 0)
            continue;
        size_t size = strlen(schemes[i][1]) + strlen(digest) + 1;
        char *hash = arena_alloc(&r->table->arena, size);
        snprintf(hash, size, "%s%s", schemes[i][1], digest);
        csv_value_wipe(digest);
        row->value[CSV_PASSWORD] = NULL;
        row->value[CSV_HASH] = hash;
        return utf8_valid(slice_str(hash))
                   ? 0
                   : err_set(r->error, ERR_INVALID, "line %u: the hash is not valid UTF-8", r->line);
    }
    return err_set(r->error, ERR_INVALID,
                   "line %u: the password hash function must be SHA-1, MD5 or crypt, or empty for a plaintext password",
                   r->line);
}

/* Exports and spreadsheets put other things than the password into this column. */
static int password_interpret(struct reading *r, struct csv_row *row)
{
    const char *password = row->value[CSV_PASSWORD], *function = row->value[CSV_HASH_FUNCTION];

    row->value[CSV_HASH_FUNCTION] = NULL;
    if (!password)
        return 0;
    if (strcmp(password, "****") == 0) {
        remark(r, REMARK_MASKED, r->line);
        row->value[CSV_PASSWORD] = NULL;
        return 0;
    }
    if (function)
        return password_to_hash(r, function, row);
    if (is_rounded_number(password) && r->use == CSV_APPLY)
        return err_set(r->error, ERR_INVALID,
                       "line %u: the password looks like a number that a spreadsheet has rounded: format the column "
                       "as text, and enter the password again",
                       r->line);
    if (is_rounded_number(password))
        remark(r, REMARK_ROUNDED, r->line);
    if (is_hex_digest(password) && r->use == CSV_APPLY)
        remark(r, REMARK_DIGEST, r->line);
    return 0;
}

/* ---- rows ---- */

/* Whether a line of a field, read as part of a row, has an address in an address column. column: where it starts. */
static bool is_row_text(const struct csv_header *h, struct slice line, size_t column)
{
    if (h->n > 1 && slice_find(line, h->separator) == line.n)
        return false;
    for (; column < h->n && line.n > 0; column++) {
        struct slice cell = slice_first(line, slice_find(line, h->separator));
        if ((h->columns[column].key == CSV_USER || h->columns[column].key == CSV_ALIAS) && csv_is_address(cell))
            return true;
        line = slice_from(line, cell.n + 1);
    }
    return false;
}

/* Two stray quotes turn the rows between them into one valid field. A list of targets may look like rows. */
static int stray_quote_check(struct reading *r)
{
    for (size_t i = 0; i < r->record.n && i < r->header.n; i++) {
        struct csv_cursor at = {r->record.fields[i].text, 0};
        if (!r->record.fields[i].quoted || r->header.columns[i].key == CSV_TARGETS)
            continue;
        for (size_t column = i; at.rest.n > 0; column = 0) {
            struct slice line = csv_line_take(&at);
            if (line.n < r->record.fields[i].text.n && is_row_text(&r->header, line, column))
                return err_set(r->error, ERR_INVALID,
                               "line %u: the quote in field %zu is closed on a later line, and the text between looks "
                               "like rows of the table: remove the stray quote, or the line breaks in the value",
                               r->line, i + 1);
        }
    }
    return 0;
}

/* In a table such as "address,goto", a row with nothing but an address is an incomplete alias, not a user. */
static bool lacks_targets(const struct csv_header *h, const struct csv_row *row)
{
    bool targets = false;

    for (const struct csv_column *c = h->columns; c < h->columns + h->n; c++) {
        if (c->key == CSV_ALIAS || (c->key == CSV_USER && !c->synonym))
            return false;
        if (c->key != CSV_USER && c->key != CSV_IGNORED && row->value[c->key])
            return false;
        targets |= c->key == CSV_TARGETS;
    }
    return targets && row->value[CSV_USER];
}

/* In a table such as "address,forward to", the rows are aliases too. Returns the ignored column that shows it, or NULL. */
static const struct csv_column *unread_alias_column(const struct reading *r, const struct csv_row *row)
{
    const struct csv_column *found = NULL;

    for (size_t i = 0; i < r->header.n; i++) {
        const struct csv_column *c = &r->header.columns[i];
        struct slice text = i < r->record.n ? r->record.fields[i].text : SLICE_LITERAL("");
        if (c->key == CSV_USER ? !c->synonym : c->key != CSV_IGNORED)
            return NULL;
        if (c->name_part == CSV_FIRST_NAME || c->name_part == CSV_LAST_NAME || c->provider)
            return NULL; /* a table of people */
        /* Beside further columns, an empty "forward to" may be a property of users. */
        bool is_list =
            c->of_targets && (r->header.n == 2 || text.n > 0 || slice_ieq(c->title, SLICE_LITERAL("members")));
        if (is_list || (c->of_aliases && slice_find(text, '@') < text.n))
            found = c;
    }
    return row->value[CSV_USER] ? found : NULL;
}

static bool has_values(const struct csv_row *row)
{
    for (size_t key = 0; key < CSV_KEYS; key++)
        if (row->value[key])
            return true;
    return false;
}

static int fields_take(struct reading *r, struct csv_row *row)
{
    bool ignored = false;

    for (size_t i = r->header.n; i < r->record.n; i++)
        if (invisible_trim(r->record.fields[i].text).n > 0)
            return err_set(r->error, ERR_INVALID, "line %u: %s", r->line,
                           r->header.assumed ? "more than two fields: add a header line that names the columns"
                                             : "more fields than the header line has: put a value that contains the "
                                               "separator in quotes");
    for (size_t i = 0; i < r->record.n && i < r->header.n; i++) {
        const struct csv_column *c = &r->header.columns[i];
        if (c->key != CSV_IGNORED && field_take(r, i, row) != 0)
            return ERR_INVALID;
        if (c->key != CSV_IGNORED || invisible_trim(r->record.fields[i].text).n == 0)
            continue;
        ignored = true;
        if (c->title.n == 0)
            remark(r, REMARK_UNNAMED, r->line);
    }
    if (lacks_targets(&r->header, row))
        return err_set(r->error, ERR_INVALID,
                       "line %u: the alias has no targets; if the row is a user, name the address column \"user\"",
                       r->line);
    const struct csv_column *unread = unread_alias_column(r, row);
    if (unread)
        return err_set(r->error, ERR_INVALID,
                       "line %u: column %s suggests aliases: name the columns \"alias\" and \"targets\", or for users "
                       "name the address column \"user\"",
                       r->line, quoted(r, unread->title));
    if (password_interpret(r, row) != 0)
        return ERR_INVALID;
    if (has_values(row) && !row->value[CSV_USER] && !row->value[CSV_ALIAS])
        return err_set(r->error, ERR_INVALID, "line %u: the address is missing", r->line);
    if (ignored && !has_values(row))
        remark(r, REMARK_NO_VALUES, r->line);
    return 0;
}

static void name_take(struct reading *r, struct csv_row *row)
{
    struct buf name = {0};

    if (!csv_name_read(&r->header, &r->record, &name))
        remark(r, REMARK_NAME, r->line);
    else if (buf_len(&name) > 0)
        row->name = arena_str(&r->table->arena, buf_slice(&name));
    buf_close(&name);
}

static void row_add(struct csv_table *t, const struct csv_row *row)
{
    ARRAY_GROW(t->rows, t->n, t->cap, 64);
    t->rows[t->n++] = *row;
}

static int odd_block_refuse(struct reading *r, size_t column)
{
    const struct csv_column *c = &r->header.columns[column];
    return err_set(
        r->error, ERR_INVALID,
        "line %u: the value %s in column %s is unknown: write %s, or rename the column if it does not limit logins",
        r->line, quoted(r, r->record.fields[column].text), quoted(r, c->title),
        c->provider == CSV_STATUS     ? "Active or Suspended"
        : c->provider == CSV_NETWORKS ? "a list of networks"
                                      : "TRUE or FALSE");
}

static int row_take(struct reading *r, struct csv_cursor *at)
{
    struct csv_table *t = r->table;
    struct csv_row row = {.line = r->line};

    if (csv_record_read(at, r->header.separator, &r->record, r->error) != 0 || stray_quote_check(r) != 0)
        return ERR_INVALID; /* it cannot be skipped, because its end is unknown */
    if (csv_provider_is_deleted(&r->header, &r->record)) {
        remark(r, REMARK_DELETED, r->line);
        return 0;
    }
    if (csv_provider_is_guest(&r->header, &r->record)) {
        remark(r, REMARK_GUEST, r->line);
        return 0;
    }
    bool has_mailbox = true;
    int rc = fields_take(r, &row);
    if (rc == 0 && row.value[CSV_USER])
        has_mailbox = csv_provider_read(&r->header, &r->record, &t->arena, &row);
    if (rc == 0 && has_mailbox && row.odd_block && !row.is_blocked)
        rc = odd_block_refuse(r, row.odd_block - 1);
    if (rc == 0 && !has_mailbox)
        remark(r, REMARK_NO_MAILBOX, r->line);
    if (rc != 0 || !has_mailbox || !has_values(&row)) {
        struct buf name = {};
        t->n_without_address +=
            rc == 0 && (!has_mailbox || (csv_name_read(&r->header, &r->record, &name) && buf_len(&name) > 0));
        buf_close(&name);
        row_wipe(&row);
        return rc ? csv_table_refuse(t, r->error) : 0;
    }
    if (row.has_odd_proxy)
        remark(r, REMARK_ODD_PROXY, r->line);
    name_take(r, &row);
    row_add(t, &row);
    return 0;
}

static int line_take(struct reading *r, struct csv_cursor *at)
{
    struct csv_cursor next = *at;
    struct slice line = invisible_trim(csv_line_take(&next));
    enum csv_key first = r->header.columns[0].key;

    r->line = at->line;
    if (line.n > 0 && line.p[0] == '#' && slice_find(line, '@') < line.n) { /* it may be a row */
        if (first == CSV_IGNORED && slice_find(line, r->header.separator) < line.n)
            return err_set(r->error, ERR_INVALID,
                           "line %u starts with # and may be a comment or a row: remove it, or put the first value in "
                           "quotes",
                           r->line);
        bool row = first == CSV_PASSWORD && slice_find(line, r->header.separator) < line.n;
        remark(r, row ? REMARK_NOT_COMMENT : REMARK_COMMENTED, r->line);
        if (row)
            return row_take(r, at);
    }
    if (line.n > 0 && line.p[0] != '#' && !slice_eq(line, r->header.text))
        return row_take(r, at);
    *at = next;
    return 0;
}

static int entries_take(struct reading *r, struct slice text)
{
    int rc = 0;
    for (struct csv_cursor at = {text, 1}; rc == 0 && at.rest.n > 0;) {
        struct csv_row row = {.line = at.line};
        bool ignored = false;
        const char *problem = shadow_entry_read(csv_line_take(&at), r->table, &row, &ignored);
        if (ignored)
            remark(r, REMARK_EXTRA_FIELDS, row.line);
        if (row.networks && r->use == CSV_IMPORT)
            remark(r, REMARK_NETWORKS, row.line);
        if (row.has_expiry)
            remark(r, REMARK_EXPIRY, row.line);
        if (problem) {
            row_wipe(&row);
            err_set(r->error, ERR_INVALID, "line %u: %s", row.line, problem);
            rc = csv_table_refuse(r->table, r->error);
        } else if (row.value[CSV_USER]) {
            row_add(r->table, &row);
        }
    }
    return rc;
}

/* ---- duplicates ---- */

static int value_compare(const struct csv_row *a, const struct csv_row *b, enum csv_key key)
{
    const char *x = a->value[key] ? a->value[key] : "", *y = b->value[key] ? b->value[key] : "";
    return key == CSV_USER || key == CSV_ALIAS ? strcasecmp(x, y) : strcmp(x, y);
}

static int values_compare(const struct csv_row *a, const struct csv_row *b)
{
    int order = 0;
    for (enum csv_key key = 0; key < CSV_KEYS && order == 0; key++)
        order = value_compare(a, b, key);
    return order;
}

static int by_line(const void *left, const void *right)
{
    const struct csv_row *a = left, *b = right;
    return (a->line > b->line) - (a->line < b->line);
}

static int by_values(const void *left, const void *right)
{
    int order = values_compare(left, right);
    return order ? order : by_line(left, right);
}

/* A user may have several rows, one for each source, but only one hash and one quota. The rows are sorted by user. */
static int conflict_check(struct reading *r, enum csv_key key)
{
    const struct csv_row *first = NULL;

    for (const struct csv_row *row = r->table->rows; row < r->table->rows + r->table->n; row++) {
        if (!row->value[CSV_USER] || !row->value[key])
            continue;
        if (!first || value_compare(first, row, CSV_USER) != 0)
            first = row;
        else if (value_compare(first, row, key) != 0)
            return err_set(r->error, ERR_INVALID, "lines %u and %u give a different %s for %s",
                           first->line < row->line ? first->line : row->line,
                           first->line < row->line ? row->line : first->line, csv_key_name(key),
                           quoted(r, slice_str(row->value[CSV_USER])));
    }
    return 0;
}

/* Each row of a user gets the restrictions of all of them. The rows are sorted by user. */
static int restrictions_share(struct reading *r)
{
    const struct csv_row *end = r->table->rows + r->table->n;
    for (struct csv_row *first = r->table->rows, *next; first < end; first = next) {
        for (next = first + 1; next < end && first->value[CSV_USER] && value_compare(first, next, CSV_USER) == 0;
             next++) {
            if (first->networks && next->networks && strcmp(first->networks, next->networks) != 0)
                return err_set(r->error, ERR_INVALID, "line %u: another line gives a different allow_nets for %s",
                               next->line, quoted(r, slice_str(first->value[CSV_USER])));
            first->networks = first->networks ? first->networks : next->networks;
            first->is_blocked |= next->is_blocked;
        }
        for (struct csv_row *row = first; row < next; row++) {
            row->networks = first->networks;
            row->is_blocked = first->is_blocked;
        }
    }
    return 0;
}

static int duplicates_drop(struct reading *r)
{
    struct csv_table *t = r->table;
    size_t kept = 1;

    qsort(t->rows, t->n, sizeof *t->rows, by_values);
    if (restrictions_share(r) != 0)
        return ERR_INVALID;
    for (size_t i = 1; i < t->n; i++) {
        if (values_compare(&t->rows[kept - 1], &t->rows[i]) != 0) {
            t->rows[kept++] = t->rows[i];
        } else {
            remark(r, REMARK_DUPLICATE, t->rows[i].line);
            row_wipe(&t->rows[i]);
        }
    }
    t->n = kept;
    if (conflict_check(r, CSV_HASH) != 0 || conflict_check(r, CSV_QUOTA) != 0)
        return ERR_INVALID;
    qsort(t->rows, t->n, sizeof *t->rows, by_line);
    return 0;
}

int csv_table_read(struct csv_table *t, struct slice text, enum csv_use use, struct err_detail *e)
{
    struct reading r = {.table = t, .use = use, .error = e};
    int rc = shadow_detect(text) ? entries_take(&r, text) : csv_header_find(&r.header, text, use, e);

    for (struct csv_cursor at = r.header.rows; rc == 0 && at.rest.n > 0;)
        rc = line_take(&r, &at);
    if (rc == 0)
        rc = t->n > 0 ? duplicates_drop(&r) : err_set(e, ERR_INVALID, "the file lists no users");
    if (rc == 0)
        notes_write(&r);
    csv_record_close(&r.record);
    csv_header_close(&r.header);
    return rc;
}

void csv_table_close(struct csv_table *t)
{
    for (size_t i = 0; i < t->n; i++)
        row_wipe(&t->rows[i]);
    arena_close(&t->arena);
    mem_free(t->rows);
    mem_free(t->notes);
    *t = (struct csv_table){0};
}
