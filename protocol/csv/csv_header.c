#include "protocol/csv/csv_header.h"

#include "base/mem.h"
#include "base/text.h"
#include "protocol/admin/invisible.h"

#include <ctype.h>

enum { TITLE_MAX = 64, LINES_SEARCHED = 1000 };

/* Titles in the form that title_fold gives them. The first is the documented name. */
static const struct {
    const char *titles;
    bool import, apply;
} keys[CSV_KEYS] = {
    [CSV_USER] = {"user users username account mailbox address mail mailaddress email emailaddress useremail "
                  "primaryemail primarysmtpaddress emailadresse benutzer courriel correo "
                  "userprincipalname usernameuserprincipalname upn benutzerprinzipalname",
                  true, true},
    [CSV_ALIAS] = {"alias aliasaddress", false, true},
    [CSV_TARGETS] = {"targets target destination destinations goto", false, true},
    [CSV_FROM] = {"from", true, false},
    [CSV_LOGIN] = {"login", true, false},
    [CSV_PASSWORD] = {"password passwd pass pwd passwort kennwort motdepasse initialpassword "
                      "initialpasswordpasswordprofile",
                      true, true},
    [CSV_HASH] = {"hash passwordhash hashedpassword encryptedpassword", true, true},
    [CSV_QUOTA] = {"quota mailquota mailboxquota storagequota quotalimit storagelimit", true, true},
    [CSV_ALIASES] = {"aliases emailaliases mailaliases aliasaddresses", false, true},
    [CSV_HASH_FUNCTION] = {"passwordhashfunction hashfunction", true, true},
};

const char *csv_key_name(enum csv_key key)
{
    static const char *const names[CSV_KEYS] = {"user",     "alias", "targets", "from",    "login",
                                                "password", "hash",  "quota",   "aliases", "hash function"};
    return names[key];
}

/* ---- titles ---- */

/* Lower case without punctuation, so that "E-Mail Address" is "emailaddress". Empty if it is too long. */
static struct slice title_fold(struct slice title, uint8_t out[TITLE_MAX])
{
    size_t n = 0;
    if (title.n > TITLE_MAX)
        return slice_make(out, 0);
    for (size_t i = 0; i < title.n; i++)
        if (slice_istarts(slice_from(title, i), SLICE_LITERAL("\u00a0")))
            i++;
        else if (!strchr(" \r\n-_.:*#()[]", title.p[i]))
            out[n++] = (uint8_t)tolower(title.p[i]);
    return slice_make(out, n);
}

/* What may follow a name: "[Required]", and a unit after that of the quota. */
static bool suffix_parse(struct slice suffix, enum csv_key key, char *unit_r)
{
    if (suffix.n == 0)
        return true;
    for (struct slice marks = SLICE_LITERAL("required optional readonly uploadonly"); marks.n > 0;)
        if (slice_eq(slice_word(&marks), suffix))
            return true;
    if (slice_istarts(suffix, SLICE_LITERAL("in")))
        suffix = slice_from(suffix, 2);
    for (struct slice units = SLICE_LITERAL("b bytes kb kib mb mib gb gib tb tib ko mo go to");
         key == CSV_QUOTA && units.n > 0;)
        if (slice_eq(slice_word(&units), suffix) && suffix.n > 0) {
            *unit_r = (char)toupper(suffix.p[0]);
            return true;
        }
    return false;
}

static enum csv_name_part name_part_parse(struct slice title)
{
    static const char *const titles[CSV_NAME_PARTS] = {
        [CSV_DISPLAY_NAME] = "name displayname namedisplayname fullname realname anzeigename",
        [CSV_FIRST_NAME] = "firstname givenname firstnamegivenname vorname",
        [CSV_LAST_NAME] = "lastname surname lastnamesurname familyname nachname"};
    char unit;
    for (enum csv_name_part part = CSV_DISPLAY_NAME; part < CSV_NAME_PARTS; part++)
        for (struct slice names = slice_str(titles[part]); names.n > 0;) {
            struct slice name = slice_word(&names);
            if (slice_istarts(title, name) && suffix_parse(slice_from(title, name.n), CSV_IGNORED, &unit))
                return part;
        }
    return CSV_NOT_A_NAME;
}

static enum csv_provider_part provider_part_parse(struct slice title)
{
    static const char *const titles[CSV_PROVIDER_PARTS] = {
        [CSV_PROXY_ADDRESSES] = "proxyaddresses emailaddresses proxyadressen",
        [CSV_BLOCKED] = ("blockcredential accountdisabled suspended blocked disabled locked inactive nologin "
                         "isblocked isdisabled islocked deactivated gesperrt deaktiviert"),
        [CSV_ENABLED] = "accountenabled enabled active isactive aktiv",
        [CSV_STATUS] = "status statusreadonly newstatusuploadonly accountstatus",
        [CSV_NETWORKS] = "allownets",
        [CSV_DELETED] = "softdeletiontimestamp deleteddatetime whensoftdeleted"};
    if (slice_contains(title, SLICE_LITERAL("zeitstempel")) &&
        slice_contains(title, SLICE_LITERAL("vorl"))) /* "vorläufiges Löschen", in any encoding */
        return CSV_DELETED;
    for (struct slice verbs = SLICE_LITERAL("blocksignin blockieren blokkeren bloquer bloquear"); verbs.n > 0;) {
        const struct slice verb = slice_word(&verbs);
        if (memmem(title.p, title.n, verb.p, verb.n))
            return CSV_BLOCKED;
    }
    for (enum csv_provider_part part = CSV_PROXY_ADDRESSES; part < CSV_PROVIDER_PARTS; part++)
        for (struct slice names = slice_str(titles[part]); names.n > 0;)
            if (slice_eq(title, slice_word(&names)))
                return part;
    return CSV_NOT_A_PROVIDERS;
}

static bool is_alias_title(struct slice title)
{
    struct slice starts = SLICE_LITERAL("alias forward redirect targ dest goto recipient member deliverto goesto "
                                        "sendto pointsto source groupemail weiterleitung ziel");
    while (starts.n > 0)
        if (slice_istarts(title, slice_word(&starts)))
            return true;
    return slice_eq(title, SLICE_LITERAL("to"));
}

static bool is_targets_title(struct slice title)
{
    struct slice titles =
        SLICE_LITERAL("members recipients forwardto forwardsto redirectto deliverto goesto sendto pointsto");
    while (titles.n > 0)
        if (slice_eq(title, slice_word(&titles)))
            return true;
    return false;
}

static struct csv_column column_parse(const struct csv_field *f, enum csv_use use)
{
    uint8_t buffer[TITLE_MAX];
    struct csv_column c = {.key = CSV_IGNORED, .title = invisible_trim(f->text), .padding = slice_first(f->text, 0)};
    struct slice title = title_fold(c.title, buffer);

    c.read_only = slice_contains(title, SLICE_LITERAL("readonly"));
    c.of_aliases = use == CSV_APPLY && is_alias_title(title);
    c.of_targets = use == CSV_APPLY && is_targets_title(title);
    while (!f->quoted && c.padding.n < f->text.n && f->text.p[c.padding.n] == ' ')
        c.padding.n++;
    for (enum csv_key key = 0; key < CSV_KEYS; key++) {
        struct slice names =
            slice_str((use == CSV_IMPORT ? keys[key].import : keys[key].apply) ? keys[key].titles : "");
        for (bool first = true; names.n > 0; first = false) {
            struct slice name = slice_word(&names);
            if (slice_istarts(title, name) && suffix_parse(slice_from(title, name.n), key, &c.unit)) {
                c.key = key;
                c.synonym = !first;
                return c;
            }
        }
    }
    c.name_part = use == CSV_APPLY ? name_part_parse(title) : CSV_NOT_A_NAME;
    c.provider = provider_part_parse(title);
    if (use == CSV_IMPORT && c.provider == CSV_PROXY_ADDRESSES)
        c.provider = CSV_NOT_A_PROVIDERS;
    return c;
}

/* A documented name takes precedence over synonyms. An alias column without targets holds something else, such as
 * nicknames. */
static void columns_resolve(struct csv_header *h)
{
    bool present[CSV_KEYS + 1] = {false}, documented[CSV_KEYS + 1] = {false};
    for (size_t i = 0; i < h->n; i++) {
        present[h->columns[i].key] = true;
        documented[h->columns[i].key] |= !h->columns[i].synonym;
    }
    for (struct csv_column *c = h->columns; c < h->columns + h->n; c++)
        if ((c->synonym && documented[c->key]) || (c->key == CSV_ALIAS && !present[CSV_TARGETS]))
            c->key = CSV_IGNORED;
}

/* Beside proxy addresses, which include the mail address, the user is the name with which they sign in. The German title
 * yields to any other user column, so that a table that has both keeps its meaning. */
static void principal_name_prefer(struct csv_header *h)
{
    uint8_t buffer[TITLE_MAX];
    const struct csv_column *principal = NULL;
    bool has_proxies = false;
    size_t user_columns = 0;
    for (const struct csv_column *c = h->columns; c < h->columns + h->n; c++) {
        user_columns += c->key == CSV_USER;
        has_proxies |= c->provider == CSV_PROXY_ADDRESSES;
        if (c->key == CSV_USER && slice_eq(title_fold(c->title, buffer), SLICE_LITERAL("userprincipalname")))
            principal = c;
    }
    for (struct csv_column *c = h->columns; user_columns > 1 && c < h->columns + h->n; c++)
        if (c->key == CSV_USER &&
            (principal && has_proxies ? c != principal
                                      : slice_contains(title_fold(c->title, buffer), SLICE_LITERAL("prinzipal"))))
            c->key = CSV_IGNORED;
}

/* ---- the search ---- */

struct search {
    size_t bytes_read; /* of fields, in all attempts */
    struct csv_header *best;
    size_t best_score;
    enum csv_use use;
    struct slice separators;
    struct csv_record record;
    unsigned title_line;
    unsigned alias_line; /* the last one before a header line that has a column of aliases, or 0 */
};

bool csv_is_address(struct slice text)
{
    text = invisible_trim(text);
    for (size_t i = 0; i < text.n; i++)
        if (strchr(" \t,;:", text.p[i]))
            return false;
    return slice_find(text, '@') < text.n;
}

/* How well the record fits as the header line; 0 if it names no address column. A comment fits only if it consists of
 * several known titles, and less well than any other line. */
static size_t score(const struct search *s, bool comment)
{
    size_t known = 0;
    bool present[CSV_KEYS + 1] = {false};

    for (size_t i = 0; i < s->record.n; i++) {
        enum csv_key key = column_parse(&s->record.fields[i], s->use).key;
        if (csv_is_address(s->record.fields[i].text))
            return 0;
        known += key != CSV_IGNORED;
        present[key] = true;
    }
    if (!present[CSV_USER] && !(present[CSV_ALIAS] && present[CSV_TARGETS]))
        return 0;
    return comment ? known > 1 && known == s->record.n : known + 1;
}

static void best_set(struct search *s, struct csv_cursor at, struct csv_cursor rows, uint8_t separator, size_t n)
{
    csv_header_close(s->best);
    *s->best = (struct csv_header){.columns = mem_zalloc(n * sizeof *s->best->columns),
                                   .n = n,
                                   .separator = separator,
                                   .line = at.line,
                                   .title_line = s->title_line,
                                   .rows = rows};
}

static void header_take(struct search *s, struct csv_cursor at, struct csv_cursor rows, uint8_t separator)
{
    best_set(s, at, rows, separator, s->record.n);
    s->best->text = invisible_trim(csv_line_take(&at));
    for (size_t i = 0; i < s->record.n; i++)
        s->best->columns[i] = column_parse(&s->record.fields[i], s->use);
    columns_resolve(s->best);
    principal_name_prefer(s->best);
}

static void header_assume(struct search *s, struct csv_cursor at, uint8_t separator)
{
    best_set(s, at, at, separator, 2);
    s->best->assumed = true;
    s->best->columns[0].key = CSV_USER;
    s->best->columns[1].key = CSV_QUOTA;
}

static bool is_blank(struct slice line)
{
    for (size_t i = 0; i < line.n; i++)
        if (!strchr(" \t,;\"", line.p[i]))
            return false;
    return true;
}

static bool names_aliases(const struct search *s)
{
    for (size_t i = 0; i < s->record.n; i++) {
        enum csv_key key = column_parse(&s->record.fields[i], s->use).key;
        if (key == CSV_ALIAS || key == CSV_ALIASES || key == CSV_TARGETS)
            return true;
    }
    return false;
}

/* Tries a line with each separator. Of two lines that fit equally well, the first is a title. Returns false at the first
 * row of data. */
static bool line_try(struct search *s, struct csv_cursor at, bool comment)
{
    for (size_t i = 0; i < s->separators.n; i++) {
        struct csv_cursor rows = at;
        int rc = csv_record_read(&rows, s->separators.p[i], &s->record, NULL);
        for (size_t k = 0; k < s->record.n; k++)
            s->bytes_read += s->record.fields[k].text.n + 1;
        if (rc != 0)
            continue;
        if (!s->best->columns && names_aliases(s))
            s->alias_line = at.line;
        size_t fit = score(s, comment);
        bool same_line = s->best->line == at.line;
        if (fit > s->best_score || (fit > 0 && fit == s->best_score && (!same_line || s->record.n > s->best->n))) {
            header_take(s, at, rows, s->separators.p[i]);
            s->best_score = fit;
        }
        if (!comment && !s->best->columns && csv_is_address(s->record.fields[0].text))
            header_assume(s, at, s->separators.p[i]);
        for (size_t k = 0; !comment && s->best->columns && k < s->best->n && k < s->record.n; k++)
            if (s->best->columns[k].key != CSV_IGNORED && csv_is_address(s->record.fields[k].text))
                return false;
    }
    return true;
}

/* Takes Excel's first line "sep=;", which may be in quotes. Returns the separators to try. */
static struct slice separators_take(struct csv_cursor *at)
{
    struct csv_cursor next = *at;
    struct slice line = csv_line_take(&next);

    line = slice_from(line, line.n > 0 && line.p[0] == '"');
    if (!slice_istarts(line, SLICE_LITERAL("sep=")) || line.n < 5 || line.p[4] == '"' || !is_blank(slice_from(line, 5)))
        return SLICE_LITERAL(",;\t");
    *at = next;
    return slice_make(line.p + 4, 1);
}

/* Next to another user column, a column "Address" in which no value has an "@" is the street address. */
static void street_address_ignore(struct csv_header *h, struct csv_record *record)
{
    uint8_t buffer[TITLE_MAX];
    size_t user_columns = 0, column = h->n;

    for (size_t i = 0; i < h->n; i++) {
        user_columns += h->columns[i].key == CSV_USER;
        if (slice_eq(title_fold(h->columns[i].title, buffer), SLICE_LITERAL("address")))
            column = i;
    }
    if (user_columns < 2 || column == h->n)
        return;
    for (struct csv_cursor at = h->rows; at.rest.n > 0;) {
        if (csv_record_read(&at, h->separator, record, NULL) != 0)
            return;
        if (column < record->n && slice_find(record->fields[column].text, '@') < record->fields[column].text.n)
            return;
    }
    h->columns[column].key = CSV_IGNORED;
}

int csv_header_find(struct csv_header *h, struct slice text, enum csv_use use, struct err_detail *e)
{
    struct csv_cursor at = {text, 1};
    struct search s = {.best = h, .use = use, .separators = separators_take(&at)};

    *h = (struct csv_header){0};
    /* With stray quotes, the record that begins in each line can extend to the end of the file. */
    const size_t bytes_max = 2 * s.separators.n * text.n + 65536;
    while (at.rest.n > 0 && at.line <= LINES_SEARCHED && s.bytes_read <= bytes_max) {
        struct csv_cursor start = at;
        struct slice line = invisible_trim(csv_line_take(&at));
        if (is_blank(line))
            continue;
        if (!line_try(&s, start, line.p[0] == '#'))
            break;
        if (s.title_line == 0 && line.p[0] != '#')
            s.title_line = start.line;
    }
    if (h->columns)
        street_address_ignore(h, &s.record);
    csv_record_close(&s.record);
    if (s.alias_line > 0 && (!h->columns || h->assumed))
        return err_set(e, ERR_INVALID, "line %u: a table of aliases needs the columns \"alias\" and \"targets\"",
                       s.alias_line);
    if (h->columns)
        return 0;
    if (s.title_line == 0)
        return err_set(e, ERR_INVALID, "the file lists no users");
    return err_set(e, ERR_INVALID,
                   "line %u: expected %sa header line with a \"user\" column, such as user,%s,quota; separate the "
                   "columns with commas, semicolons or tabs",
                   s.title_line, use == CSV_APPLY ? "a JSON object, or " : "", use == CSV_APPLY ? "password" : "hash");
}

void csv_header_close(struct csv_header *h)
{
    mem_free(h->columns);
    *h = (struct csv_header){0};
}
