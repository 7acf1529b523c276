/* Reads of domain ownership (store/ownership.h). Any thread. */
#include "store/views/ownership.h"

#include "store/tables/due_scan.h"
#include "store/tables/ownership_schema.h"
#include "store/tables/text.h"
#include "store/views/address.h"

bool store_ownership_in_use(struct store_view *v)
{
    if (!v->ownership_known) {
        struct slice key, value;
        struct table_cursor *c = view_cursor(v, TABLE_OWNERSHIP);
        v->has_ownership = cursor_seek(c, slice_make(NULL, 0), &key, &value);
        v->ownership_known = true;
        view_cursor_close(c);
    }
    return v->has_ownership;
}

struct ownership store_ownership(struct store_view *v, struct slice domain)
{
    return ownership_lookup(view_reader(v), domain);
}

static void rows_each(struct store_view *v, const char *kind, struct slice after,
                      bool (*each)(void *arg, struct slice domain, const struct ownership *o), void *arg)
{
    struct key k;
    struct slice key, value, first = after.n ? key_domain_setting(&k, kind, after) : slice_str(kind);
    struct table_cursor *c = view_cursor(v, TABLE_OWNERSHIP);
    for (bool has = cursor_seek(c, first, &key, &value); has && key.p[0] == (uint8_t)kind[0];
         has = cursor_next(c, &key, &value)) {
        const struct slice domain = slice_from(key, 1);
        const struct ownership o = store_ownership(v, domain);
        if (!slice_eq(domain, after) && !store_domain_is_alias(v, domain) && !each(arg, domain, &o))
            break;
    }
    view_cursor_close(c);
}

void store_ownership_each(struct store_view *v, struct slice after,
                          bool (*each)(void *arg, struct slice domain, const struct ownership *o), void *arg)
{
    rows_each(v, OWNERSHIP_RECORD, after, each, arg);
}

void store_frozen_each(struct store_view *v, bool (*each)(void *arg, struct slice domain, const struct ownership *o),
                       void *arg)
{
    rows_each(v, OWNERSHIP_FREEZES, SLICE_LITERAL(""), each, arg);
}

bool store_domain_is_elsewhere(struct store_view *v, struct slice domain)
{
    if (!store_ownership_in_use(v))
        return false;
    const struct ownership o = store_ownership(v, domain);
    return ownership_is_elsewhere(&o);
}

bool store_domain_is_writable(struct store_view *v, struct slice domain)
{
    if (!store_ownership_in_use(v))
        return true;
    const struct ownership o = store_ownership(v, domain);
    return ownership_is_writable(&o);
}

void store_view_show_copies(struct store_view *v)
{
    v->shows_copies = true;
}

static bool pairing_add(void *sum, struct slice name, struct slice)
{
    *(uint64_t *)sum ^= checksum64(name);
    return true;
}

uint64_t store_pairings_checksum(struct store_view *v)
{
    uint64_t sum = 0;
    store_attribute_each(v, owner_cluster(), SLICE_LITERAL(PAIR_PEER_PREFIX), SLICE_LITERAL(""), pairing_add, &sum);
    return sum;
}

uint64_t store_unconfirmed(struct store_view *v)
{
    return unconfirmed_lookup(view_reader(v));
}

bool view_hides_domain(struct store_view *v, struct slice domain)
{
    return !v->shows_copies && store_domain_is_elsewhere(v, domain);
}

static struct ownership account_ownership(void *arg, uint64_t id, bool is_inbox)
{
    struct store_view *v = arg;
    struct key k;
    struct slice value;
    struct mailbox_record inbox;
    struct account_record account;
    if (!store_ownership_in_use(v))
        return (struct ownership){0};
    if (is_inbox && view_get(v, TABLE_MAILBOX, key_u64(&k, id), &value) && record_mailbox_read(value, &inbox))
        id = inbox.account;
    bool exists = view_get(v, TABLE_ACCOUNT, key_u64(&k, id), &value) && record_account_read(value, &account);
    return exists ? store_ownership(v, address_domain(account.address)) : (struct ownership){0};
}

bool view_hides_owner(struct store_view *v, struct attribute_owner owner)
{
    if (v->shows_copies || owner.kind == OWNER_CLUSTER)
        return false;
    if (owner.kind != OWNER_ACCOUNT)
        return view_hides_domain(v, owner.kind == OWNER_ALIAS ? address_domain(owner.name) : owner.name);
    const struct ownership o = account_ownership(v, owner.account, false);
    return ownership_is_elsewhere(&o);
}

bool view_address_skip(struct store_view *v, struct table_cursor *c, struct slice *key, struct slice *value)
{
    struct key after;
    for (size_t n; store_ownership_in_use(v) && (n = slice_find(*key, 0)) < key->n &&
                   view_hides_domain(v, slice_first(*key, n));) {
        memcpy(after.b, key->p, n);
        after.b[n] = 1;
        if (!cursor_seek(c, slice_make(after.b, n + 1), key, value))
            return false;
    }
    return true;
}

bool view_has_due(struct store_view *v, enum table t, struct slice prefix, int64_t time_ms)
{
    struct due_scan scan = {.cursor = view_cursor(v, t), .ownership = account_ownership, .arg = v};
    due_scan_start(&scan, prefix);
    bool has = due_scan_first(&scan, time_ms, &(struct slice){0});
    view_cursor_close(scan.cursor);
    return has;
}

bool view_has_ownership_work(struct store_view *v)
{
    struct slice key, value;
    struct table_cursor *c = view_cursor(v, TABLE_OWNERSHIP);
    bool has = cursor_seek(c, SLICE_LITERAL(OWNERSHIP_WORK), &key, &value) && key.p[0] == OWNERSHIP_WORK[0];
    view_cursor_close(c);
    return has;
}
