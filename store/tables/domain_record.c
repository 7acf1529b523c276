/* Records of domain aliases and renames, and address lookup through them. */
#include "store/tables/domain_schema.h"

#include "store/tables/text.h"

bool table_string(struct table_reader t, enum table table, struct slice key, struct slice *text_r)
{
    struct slice value;
    if (key.n > 0 && key.n <= KEY_MAX && t.get(t.arg, table, key, &value) && record_bytes_read(value, text_r))
        return true;
    *text_r = slice_make(NULL, 0);
    return false;
}

static struct slice join(struct key *k, struct slice head, struct slice tail)
{
    if (tail.n == 0 || head.n + tail.n >= KEY_MAX)
        return slice_make(NULL, 0);
    memcpy(k->b, head.p, head.n);
    memcpy(k->b + head.n, tail.p, tail.n);
    return slice_make(k->b, head.n + tail.n);
}

struct slice key_domain_setting(struct key *k, const char *prefix, struct slice domain)
{
    return join(k, slice_str(prefix), domain);
}

void rename_string_write(struct buf *b, const struct store_domain_rename *r)
{
    buf_put_u8(b, (uint8_t)r->phase);
    buf_put_u8(b, r->no_alias);
    buf_put_u64(b, r->moved);
    buf_put_bytes(b, r->from);
    buf_put_bytes(b, r->to);
    buf_put_bytes(b, r->cursor);
}

bool rename_string_read(struct slice text, struct store_domain_rename *r_r)
{
    enum { DOMAIN_MAX = 253 };
    struct reader in = {.in = text};
    uint8_t phase = read_u8(&in);
    r_r->phase = (enum rename_phase)phase;
    r_r->no_alias = read_u8(&in);
    r_r->moved = read_u64(&in);
    r_r->from = read_bytes(&in, DOMAIN_MAX);
    r_r->to = read_bytes(&in, DOMAIN_MAX);
    r_r->cursor = read_bytes(&in, KEY_MAX);
    return !in.failed && in.in.n == 0 && phase >= RENAME_ADDRESSES && phase <= RENAME_FORWARDS && r_r->from.n > 0 &&
           r_r->to.n > 0;
}

struct slice domain_primary(struct table_reader t, struct slice domain)
{
    struct slice text;
    (void)table_string(t, TABLE_DOMAIN, domain, &text);
    struct slice primary = domain_string_primary(text);
    return primary.n ? primary : domain;
}

bool domain_rename_get(struct table_reader t, struct store_domain_rename *r_r)
{
    struct slice text;
    return table_string(t, TABLE_SETTING, RENAME_SETTING, &text) && rename_string_read(text, r_r);
}

struct slice address_at(struct key *k, struct slice address, struct slice domain)
{
    return join(k, slice_first(address, slice_find(address, '@') + 1), domain);
}

static bool exact_get(struct table_reader t, struct slice address, struct slice *value_r)
{
    struct key k;
    return address.n < KEY_MAX && slice_find(address, '@') < address.n &&
           t.get(t.arg, TABLE_ADDRESS, key_address(&k, address), value_r);
}

struct slice address_stored(struct table_reader t, struct key *k, struct slice address)
{
    struct store_domain_rename rename;
    struct slice value;
    struct slice domain = address_domain(address);
    struct slice primary = domain_primary(t, domain);
    if (domain_rename_get(t, &rename) && slice_eq(rename.to, primary)) {
        struct slice unmoved = address_at(k, address, rename.from);
        if (exact_get(t, unmoved, &value))
            return unmoved;
    }
    struct slice respelled = slice_eq(primary, domain) ? address : address_at(k, address, primary);
    return respelled.n ? respelled : address;
}

bool address_lookup(struct table_reader t, struct slice address, struct slice *value_r)
{
    struct key k;
    if (exact_get(t, address, value_r))
        return true;
    struct slice stored = address_stored(t, &k, address);
    return !slice_eq(stored, address) && exact_get(t, stored, value_r);
}

struct slice address_delimiters(struct table_reader t)
{
    struct slice text;
    if (!table_string(t, TABLE_SETTING, SLICE_LITERAL("recipient_delimiter"), &text))
        return SUBADDRESS_DEFAULT;
    return slice_eq(text, SLICE_LITERAL("none")) ? SLICE_LITERAL("") : text;
}

struct slice address_lower(struct slice address, uint8_t out[SUBADDRESS_MAX])
{
    size_t n = address.n <= SUBADDRESS_MAX ? address.n : 0;
    for (size_t i = 0; i < n; i++)
        out[i] = address.p[i] >= 'A' && address.p[i] <= 'Z' ? address.p[i] | 0x20 : address.p[i];
    return slice_make(out, n);
}

struct slice address_strip(struct table_reader t, struct slice address, uint8_t out[SUBADDRESS_MAX])
{
    struct slice record;
    address = address_lower(address, out);
    bool is_local = table_string(t, TABLE_DOMAIN, address_domain(address), &record);
    return subaddress_strip(is_local ? address_delimiters(t) : SUBADDRESS_DEFAULT, address, out);
}

bool address_extends(struct table_reader t, struct slice address, struct slice base)
{
    uint8_t text[SUBADDRESS_MAX];
    struct slice value;
    base = slice_first(base, slice_find(base, '@'));
    for (address = address_lower(address, text); address.n > 0 && slice_istarts(address, base);
         address = address_strip(t, address, text)) {
        if (slice_find(address, '@') == base.n)
            return true;
        if (address_lookup(t, address, &value))
            break;
    }
    return false;
}
