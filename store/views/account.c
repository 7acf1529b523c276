#include "store/account_parts.h"
#include "base/probe_account.h"
#include "store/domain_place.h"
#include "store/hidden.h"
#include "store/pair_route.h"
#include "store/removed_users.h"
#include "store/setting_read.h"
#include "store/tables/text.h"
#include "store/user_addresses.h"
#include "store/views/address.h"
#include "store/views/ownership.h"

/* Reads of accounts, domains, aliases, settings and members. What a read meets of damage ends the process
 * (store_options.damaged); until then it is left out. */

int store_account_get_stored(struct store_view *v, uint64_t id, struct store_account *a_r)
{
    struct key k;
    struct slice value;
    struct account_record r;
    struct usage_record usage;
    struct slice setting = {0};
    if (!view_get(v, TABLE_ACCOUNT, key_u64(&k, id), &value))
        return ERR_NOTFOUND;
    if (!view_whole(v, TABLE_ACCOUNT, record_account_read(value, &r)) ||
        !view_whole(v, TABLE_USAGE,
                    view_get(v, TABLE_USAGE, key_u64(&k, r.inbox), &value) && record_usage_read(value, &usage)))
        return ERR_CORRUPT;
    if (r.quota_messages == MESSAGES_AS_ALL)
        store_setting_get(v, SLICE_LITERAL(MESSAGES_SETTING), &setting);
    struct account_usage used = account_parts_usage(&(struct usage_source){.account = id, .record = &usage, .view = v});
    *a_r = (struct store_account){
        .id = id,
        .address = r.address,
        .password = r.password,
        .state = r.state < ACCOUNT_STATES ? (enum account_state)r.state : ACCOUNT_LOCKED,
        .quota_bytes = r.quota,
        .quota_messages = messages_max(&r, setting, MESSAGES_LEAST),
        .own_messages = r.quota_messages,
        .used_bytes = used.bytes,
        .messages = used.messages,
        .created_ms = r.created_ms,
        .kept_bytes = usage.kept_bytes,
        .kept_messages = usage.kept_messages,
        .discarded_bytes = usage.discarded_bytes,
        .discarded_messages = usage.discarded_messages,
        .inbox = r.inbox,
        .held = r.held,
        .keep_days = r.keep_days == KEEP_DAYS_ALL ? STORE_KEEP_AS_ALL : (int)r.keep_days,
    };
    return 0;
}

int store_account_get_any(struct store_view *v, uint64_t id, struct store_account *a_r)
{
    int rc = store_account_get_stored(v, id, a_r);
    if (rc || !address_is_of_removed_user(a_r->address))
        return rc;
    *a_r = (struct store_account){0};
    return ERR_NOTFOUND;
}

int store_account_find_any(struct store_view *v, struct slice address, struct store_account *a_r)
{
    struct address_record r;
    int rc = address_get(v, address, &r);
    if (rc)
        return rc;
    return r.kind == ADDRESS_USER ? store_account_get_any(v, r.account, a_r) : ERR_NOTFOUND;
}

bool store_account_is_hidden(struct store_view *v, uint64_t account)
{
    struct key k;
    struct slice value;
    return view_get(v, TABLE_CHORE, key_chore(&k, CHORE_HIDDEN, account), &value) ||
           view_hides_owner(v, owner_account(account)) || store_account_is_removed(v, account);
}

/* A hidden account is always locked, which saves the others a lookup. */
static int unless_hidden(struct store_view *v, int rc, struct store_account *a)
{
    if (rc || !(a->state == ACCOUNT_LOCKED ? store_account_is_hidden(v, a->id)
                                           : view_hides_domain(v, address_domain(a->address))))
        return rc;
    *a = (struct store_account){0};
    return ERR_NOTFOUND;
}

int store_account_get(struct store_view *v, uint64_t id, struct store_account *a_r)
{
    return unless_hidden(v, store_account_get_any(v, id, a_r), a_r);
}

int store_account_find(struct store_view *v, struct slice address, struct store_account *a_r)
{
    return unless_hidden(v, store_account_find_any(v, address, a_r), a_r);
}

uint64_t store_account_next(struct store_view *v, uint64_t after)
{
    struct key k;
    struct slice key, value;
    struct table_cursor *c = view_cursor(v, TABLE_ACCOUNT);
    struct account_record r;
    bool has = cursor_seek(c, key_u64(&k, after + 1), &key, &value);
    while (has && record_account_read(value, &r) && address_is_of_removed_user(r.address))
        has = cursor_next(c, &key, &value);
    uint64_t id = has ? get_be64(key.p) : 0;
    view_cursor_close(c);
    return id == PROBE_ACCOUNT ? 0 : id;
}

/* "domain NUL", or empty for all domains. */
static struct slice domain_prefix(struct key *k, struct slice domain)
{
    if (domain.n == 0)
        return slice_make(NULL, 0);
    memcpy(k->b, domain.p, domain.n);
    k->b[domain.n] = 0;
    return slice_make(k->b, domain.n + 1);
}

/* The first key behind that of the address, or of an empty one `first`. */
static struct slice key_behind(struct key *k, struct slice address, struct slice first)
{
    size_t at = slice_find(address, '@');
    if (address.n == 0 || address.n >= KEY_MAX || at == address.n)
        return first;
    size_t n = domain_prefix(k, slice_from(address, at + 1)).n;
    memcpy(k->b + n, address.p, at);
    k->b[n + at] = 0;
    return slice_make(k->b, n + at + 1);
}

void store_account_each(struct store_view *v, struct slice domain, struct slice after,
                        bool (*each)(void *arg, const struct store_account *a), void *arg)
{
    struct key k, behind;
    struct slice key, value;
    struct address_record r;
    struct store_account a;
    if (domain.n >= KEY_MAX)
        return;
    struct slice prefix = domain_prefix(&k, domain);
    struct table_cursor *c = view_cursor(v, TABLE_ADDRESS);
    for (bool has = cursor_seek(c, key_behind(&behind, after, prefix), &key, &value);
         has && view_address_skip(v, c, &key, &value) && key_starts(key, prefix); has = cursor_next(c, &key, &value))
        if (view_whole(v, TABLE_ADDRESS, record_address_read(value, &r)) && r.kind == ADDRESS_USER &&
            store_account_get(v, r.account, &a) == 0 && !each(arg, &a))
            break;
    view_cursor_close(c);
}

/* "domain NUL local" as "local@domain". */
static struct slice key_as_address(struct slice key, size_t domain_n, uint8_t out[KEY_MAX])
{
    struct slice local = slice_from(key, domain_n + 1);
    memcpy(out, local.p, local.n);
    out[local.n] = '@';
    memcpy(out + local.n + 1, key.p, domain_n);
    return slice_make(out, key.n);
}

static void address_each(struct store_view *v, struct slice domain, struct slice after, bool with_aliases,
                         bool (*each)(void *arg, struct slice address, uint64_t account), void *arg)
{
    struct key k, behind;
    struct slice key, value;
    struct address_record r;
    uint8_t address[KEY_MAX];
    if (domain.n >= KEY_MAX)
        return;
    struct slice prefix = domain_prefix(&k, domain), first = key_behind(&behind, after, prefix);
    if (prefix.n > 0 && memcmp(first.p, prefix.p, first.n < prefix.n ? first.n : prefix.n) < 0)
        first = prefix;
    bool any_hidden = store_hidden_next(v, 0) != 0;
    struct table_cursor *c = view_cursor(v, TABLE_ADDRESS);
    for (bool has = cursor_seek(c, first, &key, &value);
         has && view_address_skip(v, c, &key, &value) && key_starts(key, prefix); has = cursor_next(c, &key, &value)) {
        size_t domain_n = slice_find(key, 0);
        if (view_whole(v, TABLE_ADDRESS, record_address_read(value, &r)) &&
            (r.kind == ADDRESS_USER || (with_aliases && r.kind == ADDRESS_ALIAS)) && domain_n < key.n &&
            !(any_hidden && store_account_is_hidden(v, r.account)) &&
            !each(arg, key_as_address(key, domain_n, address), r.kind == ADDRESS_USER ? r.account : 0))
            break;
    }
    view_cursor_close(c);
}

void store_user_address_each(struct store_view *v, struct slice domain, struct slice after,
                             bool (*each)(void *arg, struct slice address, uint64_t account), void *arg)
{
    address_each(v, domain, after, false, each, arg);
}

void store_domain_address_each(struct store_view *v, struct slice domain,
                               bool (*each)(void *arg, struct slice address, uint64_t account), void *arg)
{
    if (domain.n > 0)
        address_each(v, domain, (struct slice){0}, true, each, arg);
}

void store_alias_each(struct store_view *v, struct slice after,
                      bool (*each)(void *arg, struct slice address, struct slice targets), void *arg)
{
    struct key behind;
    struct slice key, value;
    struct address_record r;
    uint8_t address[KEY_MAX];
    struct table_cursor *c = view_cursor(v, TABLE_ADDRESS);
    for (bool has = cursor_seek(c, key_behind(&behind, after, slice_make(NULL, 0)), &key, &value);
         has && view_address_skip(v, c, &key, &value); has = cursor_next(c, &key, &value)) {
        size_t domain_n = slice_find(key, 0);
        if (!view_whole(v, TABLE_ADDRESS, record_address_read(value, &r)) || r.kind != ADDRESS_ALIAS ||
            domain_n >= key.n)
            continue;
        if (!each(arg, key_as_address(key, domain_n, address), r.targets))
            break;
    }
    view_cursor_close(c);
}

int store_alias_find(struct store_view *v, struct slice address, struct slice *targets_r)
{
    struct address_record r;
    int rc = address_get(v, address, &r);
    *targets_r = rc ? slice_make(NULL, 0) : r.targets;
    return rc ? rc : r.kind == ADDRESS_ALIAS ? 0 : ERR_NOTFOUND;
}

/* A domain alias has none. */
static bool catch_all_read(struct store_view *v, struct slice value, struct slice *catch_all_r)
{
    bool valid = view_whole(v, TABLE_DOMAIN, record_bytes_read(value, catch_all_r));
    if (valid && domain_string_primary(*catch_all_r).n > 0)
        catch_all_r->n = 0;
    return valid;
}

int store_domain_find(struct store_view *v, struct slice name, struct store_domain *d_r)
{
    struct slice value;
    *d_r = (struct store_domain){.name = name};
    if (name.n == 0 || name.n > KEY_MAX || !view_get(v, TABLE_DOMAIN, name, &value) || view_hides_domain(v, name))
        return ERR_NOTFOUND;
    return catch_all_read(v, value, &d_r->catch_all) ? 0 : ERR_CORRUPT;
}

bool store_address_form(struct arena *a, struct slice in, struct slice *out_r)
{
    return address_check(a, in, out_r);
}

bool store_domain_form(struct arena *a, struct slice in, struct slice *out_r)
{
    return domain_check(a, in, out_r);
}

enum domain_place store_domain_place(struct store_view *v, struct slice name)
{
    struct slice value;
    uint8_t lower[KEY_MAX];
    if (name.n == 0 || name.n > KEY_MAX)
        return DOMAIN_OUTSIDE;
    for (size_t i = 0; i < name.n; i++)
        lower[i] = name.p[i] >= 'A' && name.p[i] <= 'Z' ? (uint8_t)(name.p[i] + 32) : name.p[i];
    name = slice_make(lower, name.n);
    if (view_get(v, TABLE_DOMAIN, name, &value) && !view_hides_domain(v, name))
        return DOMAIN_HERE;
    return pair_route_find(v, name).place == PAIR_REMOTE ? DOMAIN_PAIRED : DOMAIN_OUTSIDE;
}

void store_domain_each(struct store_view *v, struct slice after, bool (*each)(void *arg, const struct store_domain *d),
                       void *arg)
{
    struct slice value;
    struct store_domain d;
    struct table_cursor *c = view_cursor(v, TABLE_DOMAIN);
    for (bool has = cursor_seek(c, after, &d.name, &value); has; has = cursor_next(c, &d.name, &value))
        if (!slice_eq(d.name, after) && !view_hides_domain(v, d.name) && catch_all_read(v, value, &d.catch_all) &&
            !each(arg, &d))
            break;
    view_cursor_close(c);
}

int store_setting_get(struct store_view *v, struct slice name, struct slice *value_r)
{
    struct slice value;
    if (name.n == 0 || name.n > KEY_MAX || !view_get(v, TABLE_SETTING, name, &value))
        return ERR_NOTFOUND;
    return view_whole(v, TABLE_SETTING, record_bytes_read(value, value_r)) ? 0 : ERR_CORRUPT;
}

uint64_t store_stopped_users(struct store_view *v)
{
    return store_setting_u64(v, STOPPED_USERS, UINT64_MAX);
}

void store_setting_each(struct store_view *v, struct slice prefix,
                        bool (*each)(void *arg, struct slice name, struct slice value), void *arg)
{
    struct slice name, value, text;
    struct table_cursor *c = view_cursor(v, TABLE_SETTING);
    for (bool has = cursor_seek(c, prefix, &name, &value); has; has = cursor_next(c, &name, &value))
        if (!slice_eq(slice_first(name, prefix.n), prefix) ||
            (view_whole(v, TABLE_SETTING, record_bytes_read(value, &text)) && !each(arg, name, text)))
            break;
    view_cursor_close(c);
}

static bool member_of(struct store_view *v, struct slice key, struct slice value, struct store_member *m_r)
{
    struct member_record r;
    if (!view_whole(v, TABLE_MEMBER, key.n == 8 && record_member_read(value, &r)))
        return false;
    *m_r = (struct store_member){
        .id = get_be64(key.p),
        .instance = r.instance,
        .name = r.name,
        .address = r.address,
        .version = r.version,
        .format_max = r.format_max,
        .invited_until_ms = r.invited_until_ms,
        .pins = r.pins,
        .pinned_ms = r.pinned_ms,
        .invitation = r.invitation,
    };
    return true;
}

int store_member_get(struct store_view *v, uint64_t id, struct store_member *m_r)
{
    struct key k;
    struct slice value, key = key_u64(&k, id);
    if (!view_get(v, TABLE_MEMBER, key, &value))
        return ERR_NOTFOUND;
    return member_of(v, key, value, m_r) ? 0 : ERR_CORRUPT;
}

void store_member_each(struct store_view *v, bool (*each)(void *arg, const struct store_member *m), void *arg)
{
    struct slice key, value;
    struct store_member m;
    struct table_cursor *c = view_cursor(v, TABLE_MEMBER);
    for (bool has = cursor_seek(c, slice_make(NULL, 0), &key, &value); has; has = cursor_next(c, &key, &value))
        if (member_of(v, key, value, &m) && !each(arg, &m))
            break;
    view_cursor_close(c);
}

uint32_t store_view_format(struct store_view *v)
{
    struct slice value;
    struct state_record st = {.format = STORE_FORMAT_FIRST};
    if (view_get(v, TABLE_STATE, key_state(), &value))
        view_whole(v, TABLE_STATE, record_state_read(value, &st));
    return st.format;
}
