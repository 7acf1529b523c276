/* Mirrors a domain's users: the account record, by local part (mail_mirror.h). */
#include "store/account/mail_mirror.h"
#include "store/account_parts.h"
#include "store/apply/attribute_state.h"
#include "store/apply/domain_limits.h"
#include "store/apply/rename_state.h"

enum { PASSWORD_BYTES_MAX = 1024, WARNINGS = 2 /* store/apply/quota.c */ };

struct user {
    uint64_t id, origin, inbox; /* global */
    struct account_record r;
    uint8_t warned;
    bool is_hidden;
};
#define U struct user
static const struct field fields[] = {U64(U, id),
                                      U64(U, origin),
                                      U64(U, inbox),
                                      U8(U, r.state),
                                      U64(U, r.quota),
                                      U64(U, r.quota_messages),
                                      U64(U, r.created_ms),
                                      U32(U, r.uidvalidity),
                                      BOOL(U, r.held),
                                      U32(U, r.keep_days),
                                      U64(U, r.quota_was),
                                      U64(U, r.quota_was_ms),
                                      BYTES(U, r.password, PASSWORD_BYTES_MAX),
                                      U8(U, warned),
                                      BOOL(U, is_hidden),
                                      FIELDS_END};

static bool user_convert(const struct mirror_place *p, struct mirror_scan *scan, struct mirror_item *item)
{
    struct key k;
    struct slice row;
    struct address_record address;
    struct usage_record usage;
    struct user u;
    if (mirror_is_parked(item->key) || !record_address_read(item->value, &address) || address.kind != ADDRESS_USER ||
        !mirror_account_read(p, address.account, &u.r, &usage))
        return false;
    u.id = id_global(p->reader, ID_ACCOUNT, 0, address.account);
    u.origin = id_origin(p->reader, address.account);
    u.inbox = id_global(p->reader, ID_MAILBOX, address.account, u.r.inbox);
    u.warned = usage.warned;
    u.is_hidden = view_get(p->view, TABLE_CHORE, key_chore(&k, CHORE_HIDDEN, address.account), &row);
    fields_write(&scan->value, fields, &u);
    item->value = buf_slice(&scan->value);
    return true;
}

static void users_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    mirror_rows_scan(p, scan, TABLE_ADDRESS, mirror_address_prefix(&k, p->domain), user_convert);
}

static struct slice address_of(const struct mirror_place *p, const char *prefix, struct slice local)
{
    struct buf *b = batch_value(p->store);
    buf_append_str(b, prefix);
    buf_append_slice(b, local);
    buf_append_byte(b, '@');
    buf_append_slice(b, p->domain);
    return arena_copy(&p->store->command_arena, buf_slice(b));
}

/* Parks the user who has the address, or deletes the alias. */
static void address_vacate(const struct mirror_place *p, struct slice local)
{
    struct store *s = p->store;
    struct key k;
    struct slice value;
    struct slice address = address_of(p, "", local);
    struct account *a = batch_account_find_any(s, address);
    char id[17];
    if (a) {
        hex_encode(key_u64(&k, a->id), id);
        (void)account_readdress(s, a, address_of(p, MIRROR_PARKED, slice_str(id)));
    } else if (batch_get(s, TABLE_ADDRESS, key_address(&k, address), &value)) {
        attributes_drop(s, owner_alias(address));
        batch_del(s, TABLE_ADDRESS, key_address(&k, address));
    }
}

static struct account *user_new(struct store *s, struct slice address, const struct user *u)
{
    domain_users_add(s, address);
    struct account *a = batch_account_new(s, address);
    id_account_bind(s, a->id, u->id, u->origin);
    a->r.inbox = mirror_mailbox_new(s, a, SLICE_LITERAL("INBOX"), u->inbox)->id;
    return a;
}

static void user_update(struct store *s, struct account *a, struct user *u)
{
    account_state_set(s, a, u->r.state);
    if (u->is_hidden != account_hidden(s, a->id))
        (u->is_hidden ? chore_add : chore_done)(s, CHORE_HIDDEN, a->id);
    if (u->r.held != a->r.held)
        account_parts_hold(s, a, u->r.held);
    kept_account_set(s, a, u->r.held, u->r.keep_days);
    u->r.names = a->r.names;
    u->r.inbox = a->r.inbox;
    u->r.address = a->r.address;
    u->r.password = arena_copy(&s->batch_arena, u->r.password);
    a->r = u->r;
    a->usage.warned = u->warned;
    a->dirty = a->usage_dirty = true;
    (void)quota_tell(s, a->id); /* the source has sent the warning */
}

static bool user_read(struct slice value, struct user *u)
{
    return fields_read_all(value, fields, u) && u->origin && u->inbox && u->r.state < ACCOUNT_STATES &&
           u->r.keep_days <= KEEP_DAYS_ALL && u->warned <= WARNINGS && mirror_time_valid(u->r.created_ms) &&
           mirror_time_valid(u->r.quota_was_ms) && (!u->is_hidden || u->r.state == ACCOUNT_LOCKED);
}

static void user_put(const struct mirror_place *p, const struct mirror_item *item)
{
    struct store *s = p->store;
    struct user u = {0};
    struct slice given = address_of(p, "", item->key);
    struct slice address;
    if (!user_read(item->value, &u) || !address_check(&s->command_arena, given, &address) ||
        !slice_eq(address, given) || !slice_eq(address_domain(address), p->domain))
        return;
    struct account *a = batch_account(s, mirror_account_local(p, u.id));
    if (a &&
        (id_global(p->reader, ID_MAILBOX, a->id, a->r.inbox) != u.inbox || id_origin(p->reader, a->id) != u.origin)) {
        account_erase(s, a);
        a = NULL;
    }
    if (!a && !id_account_is_free(s, u.id))
        return;
    if (!a || !slice_eq(a->r.address, address)) {
        address_vacate(p, item->key);
        if (a)
            (void)account_readdress(s, a, address);
    }
    user_update(s, a ? a : user_new(s, address, &u), &u);
}

static void parked_scan(const struct mirror_place *p, struct mirror_scan *scan)
{
    struct key k;
    struct slice prefix = mirror_row_key(&k, mirror_address_prefix(&k, p->domain), SLICE_LITERAL(MIRROR_PARKED));
    mirror_rows_scan(p, scan, TABLE_ADDRESS, prefix, NULL);
}

static void parked_remove(const struct mirror_place *p, struct slice key)
{
    struct account *a = batch_account_find_any(p->store, address_of(p, MIRROR_PARKED, key));
    if (a)
        account_erase(p->store, a);
}

static const struct mirror_section users = {.name = "users",
                                            .scope = MIRROR_DOMAIN,
                                            .is_by_user = true,
                                            .scan = users_scan,
                                            .put = user_put,
                                            .remove = address_vacate};
static const struct mirror_section parked = {
    .name = "users.removed", .scope = MIRROR_DOMAIN, .scan = parked_scan, .remove = parked_remove};
const struct mirror_section *const mirror_user_sections[] = {&users, &parked, NULL};
