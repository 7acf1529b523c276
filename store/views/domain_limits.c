/* Reads of a domain's limits, suspension and usage (store/domain_limits.h). Any thread. */
#include "store/domain_limits.h"

#include "store/hidden.h"
#include "store/sending_limit.h"
#include "store/tables/text.h"
#include "store/views/address.h"

static struct slice value_of(struct store_view *v, struct slice domain, const char *attribute)
{
    struct slice value;
    (void)store_attribute_get(v, owner_domain(domain), slice_str(attribute), &value);
    return value;
}

uint64_t store_domain_number(struct store_view *v, struct slice domain, const char *attribute)
{
    return domain_number_parse(value_of(v, domain, attribute));
}

enum domain_suspension store_domain_suspension(struct store_view *v, struct slice domain)
{
    struct slice value = value_of(v, domain, DOMAIN_SUSPENDED);
    if (value.n == 0)
        return DOMAIN_ACTIVE;
    return slice_eq(value, SLICE_LITERAL(SUSPENDED_DEFER)) ? DOMAIN_SUSPENDED_DEFER : DOMAIN_SUSPENDED_ACCEPT;
}

bool store_account_suspended(struct store_view *v, uint64_t account)
{
    struct store_account a;
    return store_account_get(v, account, &a) == 0 &&
           store_domain_suspension(v, address_domain(a.address)) != DOMAIN_ACTIVE;
}

bool store_domain_is_hosted(struct store_view *v, struct slice domain)
{
    static const char *const marks[] = {DOMAIN_ID_ATTRIBUTE, DOMAIN_QUOTA, DOMAIN_USER_QUOTA,
                                        DOMAIN_MAX_USERS,    DOMAIN_RATE,  DOMAIN_SUSPENDED};
    domain = store_domain_primary(v, domain);
    for (size_t i = 0; i < sizeof marks / sizeof *marks; i++)
        if (value_of(v, domain, marks[i]).n > 0)
            return true;
    return false;
}

bool store_domain_full(struct store_view *v, struct slice domain)
{
    uint64_t quota = store_domain_number(v, domain, DOMAIN_QUOTA);
    return quota && store_domain_number(v, domain, DOMAIN_MEASURED) >= quota;
}

uint64_t store_domain_sent(struct store_view *v, struct slice domain, int64_t time_ms)
{
    return domain_sent_parse(value_of(v, domain, DOMAIN_SENT), time_ms);
}

/* ---- usage ---- */

static void address_add(struct store_view *v, struct slice value, struct store_domain_usage *u)
{
    struct address_record r;
    struct store_account a;
    if (!view_whole(v, TABLE_ADDRESS, record_address_read(value, &r)))
        return;
    if (r.kind == ADDRESS_ALIAS) {
        u->aliases++;
    } else if (store_account_get_any(v, r.account, &a) == 0) {
        u->users++;
        u->messages += a.messages;
        u->bytes += a.used_bytes;
        u->kept_messages += a.kept_messages;
        u->kept_bytes += a.kept_bytes;
    }
}

/* Reads the addresses that are stored under one name, from the cursor if that is among them. True: there are more. */
static bool name_scan(struct store_view *v, struct slice name, struct store_domain_usage *u, unsigned *left)
{
    _Static_assert(sizeof u->cursor >= KEY_MAX, "the cursor holds any key");
    struct key k;
    struct slice key;
    struct slice value;
    if (name.n == 0 || name.n >= KEY_MAX)
        return false;
    memcpy(k.b, name.p, name.n);
    k.b[name.n] = 0;
    struct slice prefix = slice_make(k.b, name.n + 1);
    struct slice from = slice_make(u->cursor, u->cursor_n);
    struct table_cursor *c = view_cursor(v, TABLE_ADDRESS);
    bool has = cursor_seek(c, key_starts(from, prefix) ? from : prefix, &key, &value) && key_starts(key, prefix);
    for (; has && *left > 0; has = cursor_next(c, &key, &value) && key_starts(key, prefix)) {
        address_add(v, value, u);
        --*left;
    }
    if (has) {
        memcpy(u->cursor, key.p, key.n);
        u->cursor_n = key.n;
    }
    view_cursor_close(c);
    return has;
}

bool store_domain_usage_step(struct store_view *v, struct slice domain, struct store_domain_usage *u,
                             unsigned addresses)
{
    struct store_domain_rename rename;
    bool is_new_name = store_domain_rename_get(v, &rename) && slice_eq(rename.to, domain);
    u->renaming = u->renaming || is_new_name || store_domain_is_alias(v, domain);
    if (is_new_name && !u->old_name_done && name_scan(v, rename.from, u, &addresses))
        return true;
    u->old_name_done = true;
    return name_scan(v, domain, u, &addresses);
}

bool store_domain_has_several_users(struct store_view *v, struct slice primary_domain)
{
    struct store_domain_usage u = {};
    while (u.users < 2 && store_domain_usage_step(v, primary_domain, &u, 8))
        continue;
    return u.users > 1;
}
