#include "protocol/csv/shadow.h"

#include "base/arena_take.h"
#include "base/split.h"
#include "base/utf8.h"
#include "protocol/admin/invisible.h"
#include "protocol/admin/size.h"

#include <stdio.h>

enum { SHADOW_COLONS_MIN = 3, PASSWD_COLONS_MIN = 5, UNUSED_FIELDS = 5 /* from uid to shell */, NEVER_DAY = 99999 };

static bool has_name(struct slice line)
{
    const size_t n = slice_find(line, ':');
    for (size_t i = 0; i < n; i++)
        if (strchr(" \t,;\"{[", line.p[i]))
            return false;
    return n > 0 && n < line.n;
}

/* A title above a table, such as "version:v1.0", must not pass. */
static bool is_first_entry(struct slice line)
{
    const size_t colon = slice_find(line, ':');
    size_t colons = 0;
    bool is_numeric = true;
    if (!has_name(line))
        return false;
    for (size_t i = 0; i < line.n; i++) {
        is_numeric &= colons < 2 || strchr(":-0123456789", line.p[i]);
        colons += line.p[i] == ':';
    }
    return colons >= (is_numeric ? SHADOW_COLONS_MIN : PASSWD_COLONS_MIN) ||
           (colon + 1 < line.n &&
            (strchr("{$!*", line.p[colon + 1]) || (slice_find(line, '@') < colon && line.p[colon + 1] != ' ')));
}

bool shadow_detect(struct slice text)
{
    for (struct csv_cursor at = {text, 1}; at.rest.n > 0;) {
        const struct slice line = invisible_trim(csv_line_take(&at));
        if (line.n > 0 && line.p[0] != '#')
            return is_first_entry(line);
    }
    return false;
}

/* cPanel writes "!!" before the hash of a suspended login, and "*LOCKED*" before those of a suspended hosting account. */
static struct slice without_lock(struct slice hash)
{
    const struct slice locked = SLICE_LITERAL("*LOCKED*");
    while (hash.n > 0 && (hash.p[0] == '!' || hash.p[0] == '*'))
        hash = slice_from(hash, slice_istarts(hash, locked) ? locked.n : 1);
    return hash;
}

static const char *joined(struct arena *a, struct slice first, const char *middle, struct slice last)
{
    const size_t size = first.n + strlen(middle) + last.n + 1;
    char *text = arena_alloc(a, size);
    (void)snprintf(text, size, "%.*s%s%.*s", (int)first.n, (const char *)first.p, middle, (int)last.n,
                   (const char *)last.p);
    return text;
}

/* unit: of a number without one. */
static bool quota_take(struct slice size, const char *unit, struct arena *a, struct csv_row *row)
{
    struct buf b = {0};
    uint64_t bytes = 0;
    const char *text = joined(a, size, slice_u64(size, INT64_MAX, &bytes) == 0 ? unit : "", SLICE_LITERAL(""));
    if (size_parse(text, &bytes) != 0 && !slice_eq(size, SLICE_LITERAL("unlimited")))
        return false;
    size_write(bytes, &b);
    row->value[CSV_QUOTA] = arena_str(a, arena_take(a, &b));
    return true;
}

/* False: the field restricts nothing. Dovecot requires a client to match each list, so *problem_r is set for a second one. */
static bool restriction_take(struct slice value, struct arena *a, struct csv_row *row, const char **problem_r)
{
    struct slice name = split_next(&value, '=');
    name = split_next(&name, ':'); /* without a suffix such as ":protected" */
    if (slice_ieq(name, SLICE_LITERAL("nologin")) || slice_ieq(name, SLICE_LITERAL("fail")) ||
        slice_ieq(name, SLICE_LITERAL("noauthenticate"))) {
        row->is_blocked = true;
        return true;
    }
    if (!slice_ieq(name, SLICE_LITERAL("allow_nets")) && !slice_ieq(name, SLICE_LITERAL("allow_real_nets")))
        return false;
    if (row->networks)
        *problem_r = "the user has two lists of networks: keep one allow_nets with the networks that both allow";
    row->networks = value.n > 0 ? arena_str(a, value) : "none"; /* an empty list allows no client */
    return true;
}

/* False: its quota is not a size. Dovecot 2.3 has userdb_quota_rule=*:storage=1G, and 2.4 userdb_quota_storage_size=1G. */
static bool extra_field_take(struct slice value, struct arena *a, struct csv_row *row, bool *ignored_r)
{
    const struct slice key = split_next(&value, '=');
    if (slice_eq(key, SLICE_LITERAL("userdb_quota_storage_size")))
        return quota_take(value, "", a, row);
    const bool is_rule =
        slice_istarts(key, SLICE_LITERAL("userdb_quota_rule")) && slice_eq(split_next(&value, ':'), SLICE_LITERAL("*"));
    *ignored_r |= !is_rule;
    while (is_rule && value.n > 0) {
        struct slice size = split_next(&value, ':');
        const struct slice limit = split_next(&size, '=');
        const bool is_storage = slice_eq(limit, SLICE_LITERAL("storage"));
        if (!is_storage && !slice_eq(limit, SLICE_LITERAL("bytes")))
            *ignored_r = true;
        else if (!quota_take(size, is_storage ? "K" : "", a, row))
            return false;
    }
    return true;
}

const char *shadow_entry_read(struct slice line, struct csv_table *t, struct csv_row *row, bool *ignored_r)
{
    const struct slice trimmed = invisible_trim(line);
    if (trimmed.n == 0 || trimmed.p[0] == '#')
        return NULL;
    if (!has_name(trimmed))
        return "expected a line of a shadow or passwd file, such as ann@example.org:$6$...::::::";
    struct slice rest = slice_from(line, (size_t)(trimmed.p - line.p));
    const struct slice name = split_next(&rest, ':'), field = split_next(&rest, ':');
    const bool has_domain = slice_find(name, '@') < name.n;
    const bool is_plaintext =
        slice_istarts(field, SLICE_LITERAL("{PLAIN}")) || slice_istarts(field, SLICE_LITERAL("{CLEAR"));
    const struct slice hash = without_lock(is_plaintext ? field : invisible_trim(field));
    if (!has_domain && slice_find(t->domain, '.') == t->domain.n)
        return "the file does not name its domain: give it to mailctl in a directory with the domain's name, as in "
               "mailctl apply example.org/shadow";
    if (!utf8_valid(name) || !utf8_valid(field) || (!has_domain && !utf8_valid(t->domain)))
        return "the name or the password is not valid UTF-8";
    row->value[CSV_USER] = joined(&t->arena, name, has_domain ? "" : "@", has_domain ? SLICE_LITERAL("") : t->domain);
    if (hash.n > 0)
        row->value[CSV_HASH] = joined(&t->arena, SLICE_LITERAL(""), strchr("${", hash.p[0]) ? "" : "{CRYPT}", hash);
    row->is_blocked = hash.n == 0 || hash.n < invisible_trim(field).n;
    for (int i = 0; i < UNUSED_FIELDS; i++)
        split_next(&rest, ':');
    uint64_t day; /* a shadow file ends with the day on which the account expires; 99999 stands for never */
    row->has_expiry = slice_u64(slice_first(rest, slice_find(rest, ':')), NEVER_DAY - 1, &day) == 0;
    row->is_blocked |= row->has_expiry;
    while (rest.n > 0 && strchr(":-0123456789", rest.p[0]))
        rest = slice_from(rest, 1);
    const char *problem = nullptr;
    for (struct slice word; (word = slice_word(&rest)).n > 0;)
        if (!restriction_take(word, &t->arena, row, &problem) && !extra_field_take(word, &t->arena, row, ignored_r))
            return "the storage quota is not a size such as 10G, or is too large";
    if (problem)
        return problem;
    return utf8_valid(slice_str(row->networks)) ? NULL : "allow_nets is not a list of networks";
}
