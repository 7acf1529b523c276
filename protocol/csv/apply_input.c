#include "protocol/csv/apply_input.h"

#include "base/escape.h"
#include "protocol/csv/csv_table.h"
#include "protocol/csv/text_encoding.h"
#include "protocol/admin/invisible.h"

#include <ctype.h>

static bool is_empty(struct slice text)
{
    for (struct csv_cursor at = {text, 1}; at.rest.n > 0;)
        if (invisible_trim(csv_line_take(&at)).n > 0)
            return false;
    return true;
}

static bool is_json(struct slice text)
{
    for (struct csv_cursor at = {text, 1}; at.rest.n > 0;) {
        struct slice line = invisible_trim(csv_line_take(&at));
        if (line.n > 0 && line.p[0] != '#')
            return line.p[0] == '{' || line.p[0] == '[';
    }
    return true;
}

/* The node ends lines at LF only. */
static void cr_lines_convert(struct buf *text)
{
    if (slice_find(buf_slice(text), '\n') < buf_len(text))
        return;
    for (size_t i = text->start; i < text->end; i++)
        text->base[i] = text->base[i] == '\r' ? '\n' : text->base[i];
}

/* Other servers export their hashes in a column named "password". */
static bool looks_hashed(const char *password)
{
    static const char *const prefixes[] = {"$1$",      "$2a$",    "$2b$",     "$2y$",   "$5$",     "$6$",    "$y$",
                                           "$argon2",  "{ARGON2", "{BLF-",    "{CRYPT", "{MD5",    "{SMD5",  "{PBKDF2",
                                           "{PLAIN",   "{CLEAR",  "{SHA",     "{SSHA",  "{SCRAM-", "{CRAM-", "$2x$",
                                           "$scrypt$", "{DES-",   "{DIGEST-", "{HMAC-", "{LDAP-",  "{NTLM"};

    password += strspn(password, "!*"); /* the marks of a locked account in a shadow file */
    if (strncmp(password, "LK*", 3) == 0 || strncmp(password, "LOCKED*", 7) == 0)
        password = strchr(password, '*') + 1;
    for (size_t i = 0; i < sizeof prefixes / sizeof prefixes[0]; i++)
        if (slice_istarts(slice_str(password), slice_str(prefixes[i])))
            return true;
    return false;
}

/* A row with targets is an alias, whichever column has its address. */
static const char *alias_of(const struct csv_row *row)
{
    return row->value[CSV_ALIAS] ? row->value[CSV_ALIAS] : row->value[CSV_TARGETS] ? row->value[CSV_USER] : NULL;
}

static const char *row_problem(const struct csv_row *row)
{
    const char *const *v = row->value;

    if (v[CSV_ALIAS] && !v[CSV_TARGETS])
        return "the alias has no targets";
    if (v[CSV_TARGETS] && ((v[CSV_USER] && v[CSV_ALIAS]) || v[CSV_PASSWORD] || v[CSV_HASH] || v[CSV_QUOTA]))
        return "a row with targets is an alias, and cannot also have a user, password, hash or quota";
    if (v[CSV_TARGETS] && v[CSV_ALIASES])
        return "a row with targets is an alias, and cannot also have aliases";
    if (v[CSV_PASSWORD] && looks_hashed(v[CSV_PASSWORD]))
        return "the password looks like a password hash: name the column \"hash\"";
    return NULL;
}

/* The set of targets of an alias, as the keys of an object. It is added to `aliases` if it is new. */
static json_t *targets_of(json_t *aliases, const char *alias)
{
    char *name = mem_strdup(alias);
    for (char *c = name; *c; c++)
        *c = (char)tolower((unsigned char)*c);
    if (!json_object_get(aliases, name))
        json_object_set_new(aliases, name, json_object());
    json_t *targets = json_object_get(aliases, name);
    mem_free(name);
    return targets;
}

static void targets_add(json_t *targets, const char *list)
{
    while (*list) {
        size_t n = strcspn(list, ",; \t\r\n");
        const struct slice word = invisible_trim(slice_make(list, n)), type = SLICE_LITERAL("smtp:");
        char *target = mem_strndup(slice_istarts(word, type) ? slice_from(word, type.n) : word);
        if (target[0])
            json_object_set_new(targets, target, json_true());
        mem_free(target);
        list += n + (list[n] != '\0');
    }
}

static void string_write(const char *text, struct buf *out)
{
    buf_append_byte(out, '"');
    escape_text(slice_str(text), ESCAPE_QUOTED, out);
    buf_append_byte(out, '"');
}

/* The keys of an object that has some, as an array. */
static void set_write(json_t *set, struct buf *out)
{
    char before = '[';

    for (void *at = json_object_iter(set); at; at = json_object_iter_next(set, at), before = ',') {
        buf_append_byte(out, (uint8_t)before);
        string_write(json_object_iter_key(at), out);
    }
    buf_append_byte(out, ']');
}

static void aliases_write(const char *field, const char *list, struct buf *out)
{
    json_t *aliases = json_object();

    targets_add(aliases, list);
    if (json_object_size(aliases) > 0) {
        buf_printf(out, ",\"%s\":", field);
        set_write(aliases, out);
    }
    json_decref(aliases);
}

static void user_write(const struct csv_row *row, struct buf *out)
{
    for (enum csv_key key = CSV_USER; key < CSV_KEYS; key++)
        if (row->value[key] && key != CSV_ALIASES) {
            buf_printf(out, "%c\"%s\":", key == CSV_USER ? '{' : ',', csv_key_name(key));
            string_write(row->value[key], out);
        }
    if (row->value[CSV_ALIASES])
        aliases_write("aliases", row->value[CSV_ALIASES], out);
    if (row->proxy_addresses)
        aliases_write("proxy_addresses", row->proxy_addresses, out);
    if (row->is_blocked)
        buf_append_str(out, ",\"blocked\":true");
    if (row->networks) {
        buf_append_str(out, ",\"networks\":{\"all\":");
        string_write(row->networks, out);
        buf_append_byte(out, '}');
    }
    if (row->name) {
        buf_append_str(out, ",\"name\":");
        string_write(row->name, out);
    }
    buf_append_byte(out, '}');
}

/* Writes the targets of all rows of an alias on its first row, and empties the set for the others. */
static void alias_write(const char *alias, json_t *targets, struct buf *out)
{
    if (json_object_size(targets) == 0)
        return;
    buf_append_str(out, "{\"alias\":");
    string_write(alias, out);
    buf_append_str(out, ",\"targets\":");
    set_write(targets, out);
    buf_append_byte(out, '}');
    json_object_clear(targets);
}

static int rows_check(struct csv_table *t, json_t *aliases, struct err_detail *e)
{
    for (struct csv_row *row = t->rows; row < t->rows + t->n; row++) {
        const char *problem = row_problem(row);
        if (!problem && alias_of(row)) {
            json_t *targets = targets_of(aliases, alias_of(row));
            targets_add(targets, row->value[CSV_TARGETS]);
            problem = json_object_size(targets) == 0 ? "the alias has no targets" : NULL;
        }
        if (!problem)
            continue;
        err_set(e, ERR_INVALID, "line %u: %s", row->line, problem);
        if (csv_table_refuse(t, e) != 0)
            return ERR_INVALID;
        row->value[CSV_USER] = row->value[CSV_ALIAS] = NULL;
    }
    return 0;
}

static void rows_write(const struct csv_table *t, json_t *aliases, struct buf *out)
{
    unsigned line = 1;

    for (const struct csv_row *row = t->rows; row < t->rows + t->n; row++) {
        for (; line < row->line; line++)
            buf_append_byte(out, '\n');
        if (alias_of(row))
            alias_write(alias_of(row), targets_of(aliases, alias_of(row)), out);
        else if (row->value[CSV_USER])
            user_write(row, out);
    }
    buf_append_byte(out, '\n');
}

int apply_input_convert(struct buf *text, struct apply_input *in, struct err_detail *e)
{
    if (in->is_table && is_empty(buf_slice(text)))
        return err_set(e, ERR_INVALID, "the file is empty");
    if (is_json(buf_slice(text))) {
        cr_lines_convert(text);
        return text_utf8_check(buf_slice(text), e);
    }
    struct csv_table table = {.domain = in->domain, .skips_invalid = in->skips_invalid};
    json_t *aliases = json_object();
    int rc = csv_table_read(&table, buf_slice(text), CSV_APPLY, e);

    if (rc == 0)
        rc = rows_check(&table, aliases, e);
    if (rc == 0) {
        size_t estimate = 2 * buf_len(text) + 64 * table.n; /* growing the buffer would leave passwords behind */
        buf_wipe(text);
        buf_reserve(text, estimate);
        rows_write(&table, aliases, text);
    }
    for (size_t i = 0; i < table.n_notes; i++)
        json_array_append_new(in->notes, json_string(table.notes[i]));
    in->n_skipped = table.n_skipped;
    in->n_without_address = table.n_without_address;
    json_decref(aliases);
    csv_table_close(&table);
    return rc;
}
