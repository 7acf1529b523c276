#include "ctl/accounts.h"

#include "base/arena_take.h"
#include "base/buf.h"
#include "base/hash.h"
#include "base/text.h"
#include "protocol/csv/csv_table.h"
#include "protocol/admin/invisible.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

void accounts_close(struct accounts *a)
{
    for (size_t i = 0; i < a->n; i++) {
        csv_value_wipe(a->at[i].password);
        csv_value_wipe(a->at[i].hash);
    }
    arena_close(&a->arena);
    mem_free(a->at);
    *a = (struct accounts){0};
}

const char *accounts_expand(struct arena *arena, const char *text, struct slice account)
{
    struct buf b = {0};
    size_t at = slice_find(account, '@');
    if (!text)
        return NULL;
    for (; *text; text++) {
        if (*text == '%' && text[1] == 'u')
            buf_append_slice(&b, account);
        else if (*text == '%' && text[1] == 'n')
            buf_append_slice(&b, slice_first(account, at));
        else if (*text == '%' && text[1] == 'd')
            buf_append_slice(&b, slice_from(account, at < account.n ? at + 1 : at));
        else
            buf_append_byte(&b, (uint8_t)*text);
        text += *text == '%' && text[1] && strchr("und", text[1]);
    }
    return arena_take_str(arena, &b);
}

static const char *copy(struct accounts *a, const char *text)
{
    return text ? arena_str(&a->arena, slice_str(text)) : NULL;
}

void accounts_add(struct accounts *a, const struct moving *m)
{
    struct slice account = slice_str(m->account);
    ARRAY_GROW(a->at, a->n, a->cap, 64);
    a->at[a->n++] = (struct moving){copy(a, m->account),
                                    accounts_expand(&a->arena, m->from, account),
                                    accounts_expand(&a->arena, m->login, account),
                                    copy(a, m->password),
                                    copy(a, m->hash),
                                    copy(a, m->quota),
                                    accounts_expand(&a->arena, m->sieve, account),
                                    copy(a, m->networks),
                                    m->is_blocked};
}

/* ---- the table ---- */

static const char *value_or(const struct csv_row *row, enum csv_key key, const char *otherwise)
{
    return row->value[key] ? row->value[key] : otherwise;
}

/* An invisible character inside a plaintext password from the old server is part of what the user types. The node accepts
 * one only in an encoded value. Returns that value, or NULL if there is no such character, or one is at either end. */
static const char *plaintext_encode(struct accounts *a, const char *hash)
{
    struct slice text = slice_str(hash), scheme = slice_first(text, slice_find(text, '}'));
    struct slice password = slice_from(text, scheme.n + 1);
    bool plain = words_have("{PLAIN {CLEAR {CLEARTEXT", scheme);

    if (!plain || invisible_check(password, INVISIBLE_LINE, "", NULL) == 0 ||
        invisible_trim(password).n != slice_trim(password).n)
        return NULL;
    size_t size = sizeof "{PLAIN.HEX}" + 2 * password.n;
    char *encoded = arena_alloc(&a->arena, size);
    size_t n = (size_t)snprintf(encoded, size, "{PLAIN.HEX}");
    hex_encode(password, encoded + n);
    return encoded;
}

static int row_add(struct accounts *a, const struct csv_row *row, const char *hash, const struct moving *otherwise,
                   struct err_detail *e)
{
    struct err_detail why;
    const struct moving m = {.account = row->value[CSV_USER],
                             .from = value_or(row, CSV_FROM, otherwise->from),
                             .login = value_or(row, CSV_LOGIN, otherwise->login),
                             .password = value_or(row, CSV_PASSWORD, otherwise->password),
                             .hash = hash ? hash : otherwise->hash,
                             .quota = value_or(row, CSV_QUOTA, otherwise->quota),
                             .sieve = otherwise->sieve,
                             .networks = row->networks,
                             .is_blocked = row->is_blocked};

    if (!m.from)
        return err_set(e, ERR_INVALID, "line %u: the source is missing: give FROM, or a \"from\" column", row->line);
    /* The node would refuse to add such a user, but only after a dry run has passed. */
    if (m.hash && (invisible_check(slice_str(m.account), INVISIBLE_LINE, "the address", &why) != 0 ||
                   invisible_check(slice_str(m.hash), INVISIBLE_LINE, "the hash", &why) != 0))
        return err_set(e, ERR_INVALID, "line %u: %s", row->line, why.text);
    accounts_add(a, &m);
    return 0;
}

static int by_account(const void *left, const void *right)
{
    const struct moving *const *a = left, *const *b = right;
    return strcasecmp((*a)->account, (*b)->account);
}

/* The rows of a user are imported in parallel, so each must be able to add the user and to set the quota. */
static void user_values_share(struct accounts *a)
{
    struct moving **sorted = mem_zalloc(a->n * sizeof(struct moving *));

    for (size_t i = 0; i < a->n; i++)
        sorted[i] = &a->at[i];
    qsort(sorted, a->n, sizeof(struct moving *), by_account);
    for (size_t first = 0, end = 0; first < a->n; first = end) {
        const char *hash = NULL, *quota = NULL;
        for (; end < a->n && by_account(&sorted[first], &sorted[end]) == 0; end++) {
            hash = hash ? hash : sorted[end]->hash;
            quota = quota ? quota : sorted[end]->quota;
        }
        for (size_t i = first; i < end; i++) {
            sorted[i]->hash = sorted[i]->hash ? sorted[i]->hash : hash;
            sorted[i]->quota = sorted[i]->quota ? sorted[i]->quota : quota;
        }
    }
    mem_free(sorted);
}

static const char *invisible_note(struct accounts *a, unsigned first_line, unsigned count)
{
    struct buf b = {0};

    buf_printf(&b, "Line %u", first_line);
    if (count > 1)
        buf_printf(&b, " and %u more", count - 1);
    buf_append_str(&b, ": the password contains an invisible character, such as a tab, which was kept.");
    return arena_take_str(&a->arena, &b);
}

int accounts_parse(struct accounts *a, struct slice text, const struct moving *otherwise, struct err_detail *e)
{
    struct csv_table table = {0};
    int rc = csv_table_read(&table, text, CSV_IMPORT, e);
    unsigned encoded_line = 0, encoded_n = 0;

    for (size_t i = 0; rc == 0 && i < table.n; i++) {
        const char *hash = table.rows[i].value[CSV_HASH], *encoded = hash ? plaintext_encode(a, hash) : NULL;
        if (encoded && encoded_n++ == 0)
            encoded_line = table.rows[i].line;
        rc = row_add(a, &table.rows[i], encoded ? encoded : hash, otherwise, e);
        csv_value_wipe(encoded);
    }
    if (rc == 0)
        user_values_share(a);
    a->notes = arena_alloc(&a->arena, (table.n_notes + 1) * sizeof *a->notes);
    for (a->n_notes = 0; a->n_notes < table.n_notes; a->n_notes++)
        a->notes[a->n_notes] = copy(a, table.notes[a->n_notes]);
    if (encoded_n > 0)
        a->notes[a->n_notes++] = invisible_note(a, encoded_line, encoded_n);
    csv_table_close(&table);
    return rc;
}

json_t *passwords_kept_note(json_int_t n)
{
    return json_sprintf("The file's password or hash was not used for %lld existing user%s. To change a "
                        "password, use mailctl user passwd.",
                        (long long)n, n == 1 ? "" : "s");
}
