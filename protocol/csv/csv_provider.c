#include "protocol/csv/csv_provider.h"

#include "base/buf.h"
#include "base/text.h"
#include "base/utf8.h"
#include "protocol/admin/invisible.h"

#include <ctype.h>

bool csv_provider_is_guest(const struct csv_header *h, const struct csv_record *record)
{
    for (size_t i = 0; i < h->n && i < record->n; i++) {
        const struct slice text = record->fields[i].text;
        if (h->columns[i].key == CSV_USER && text.n > 0 && memmem(text.p, text.n, "#EXT#@", strlen("#EXT#@")))
            return true;
    }
    return false;
}

bool csv_provider_is_deleted(const struct csv_header *h, const struct csv_record *record)
{
    for (size_t i = 0; i < h->n && i < record->n; i++)
        for (size_t k = 0; h->columns[i].provider == CSV_DELETED && k < record->fields[i].text.n; k++)
            if (isdigit(record->fields[i].text.p[k])) /* a date, and not a word such as "null" */
                return true;
    return false;
}

static bool is_in_tenant_domain(struct slice address)
{
    const struct slice suffix = SLICE_LITERAL(".onmicrosoft.com");
    return address.n > suffix.n && slice_ieq(slice_from(address, address.n - suffix.n), suffix);
}

/* The length of a type such as "smtp:" or "X500:" at the start; 0 if there is none. */
static size_t type_length(struct slice text)
{
    size_t n = 0;
    while (n < text.n && isalnum(text.p[n]))
        n++;
    return n < text.n && text.p[n] == ':' ? n + 1 : 0;
}

/* The admin center joins entries with "+", which addresses may contain too. Entra writes a JSON array, and PowerShell spaces. */
static struct slice entry_take(struct slice *list)
{
    size_t n = 0;
    while (n < list->n && !strchr(" \t\r\n,;|\"[]{}", list->p[n]) &&
           !(list->p[n] == '+' && type_length(slice_from(*list, n + 1)) > 0))
        n++;
    const struct slice entry = invisible_trim(slice_first(*list, n));
    *list = slice_from(*list, n + 1);
    return entry;
}

static void addresses_read(struct slice list, struct arena *a, struct csv_row *row)
{
    struct buf all = {0};
    bool is_smtp = true;
    while (list.n > 0) {
        const struct slice entry = entry_take(&list), type = slice_first(entry, type_length(entry));
        const struct slice address = slice_from(entry, type.n);
        const bool is_address = csv_is_address(address) && utf8_valid(address);
        if (type.n > 0) /* X500 and X400 entries contain separators, so what has no type continues the last one */
            is_smtp = slice_ieq(type, SLICE_LITERAL("smtp:"));
        row->has_odd_proxy |= is_smtp && entry.n > 0 && !is_address;
        if (!is_smtp || !is_address || is_in_tenant_domain(address))
            continue;
        if (slice_eq(type, SLICE_LITERAL("SMTP:")) && is_in_tenant_domain(slice_str(row->value[CSV_USER])))
            row->value[CSV_USER] = arena_str(a, address);
        buf_append_slice(&all, address);
        buf_append_byte(&all, ' ');
    }
    row->proxy_addresses = arena_str(a, buf_slice(&all));
    buf_close(&all);
}

/* False: the value is unknown. Excel translates TRUE and FALSE. */
static bool block_read(enum csv_provider_part part, struct slice text, struct csv_row *row)
{
    const bool is_true = part != CSV_STATUS && words_have("true yes 1 ja wahr vrai verdadero", text);
    const bool is_false = part != CSV_STATUS && words_have("false no 0 nein falsch faux falso", text);
    const bool blocks = (part == CSV_BLOCKED ? is_true : is_false) ||
                        words_have(part == CSV_BLOCKED ? "suspended archived blocked locked"
                                                       : "suspended archived blocked locked disabled inactive",
                                   text);
    row->is_blocked |= blocks;
    return blocks || is_true || is_false || (part != CSV_BLOCKED && words_have("active enabled", text));
}

bool csv_provider_read(const struct csv_header *h, const struct csv_record *record, struct arena *a,
                       struct csv_row *row)
{
    for (size_t i = 0; i < h->n; i++) {
        const struct slice text = i < record->n ? invisible_trim(record->fields[i].text) : SLICE_LITERAL("");
        const enum csv_provider_part part = h->columns[i].provider;
        if (part == CSV_PROXY_ADDRESSES)
            addresses_read(text, a, row);
        else if (text.n == 0 || part == CSV_NOT_A_PROVIDERS || part == CSV_DELETED)
            continue;
        else if (part == CSV_NETWORKS && utf8_valid(text))
            row->networks = arena_str(a, text);
        else if (part == CSV_NETWORKS || !block_read(part, text, row))
            row->odd_block = i + 1;
    }
    return !row->proxy_addresses || !is_in_tenant_domain(slice_str(row->value[CSV_USER]));
}
