/* Keeps removed users, reinstates them, and erases them when their time is over (store/removed_users.h). Applier thread. */
#include "store/apply/attribute_state.h"
#include "store/apply/dav_state.h"
#include "store/apply/domain_limits.h"
#include "store/apply/mirror_state.h"
#include "store/apply/ownership_state.h"
#include "store/apply/removal_state.h"
#include "store/grants.h"
#include "store/safe_defaults.h"
#include "store/tables/attribute_schema.h"

#include <inttypes.h>
#include <stdio.h>

constexpr int TIME_DIGITS = 16;

static int64_t retention_ms(struct store *s)
{
    return days_ms(keep_days_read(batch_string(s, TABLE_SETTING, SLICE_LITERAL(KEEP_SETTING))));
}

static struct slice setting_name(struct key *k, const struct account *a)
{
    const int n = snprintf((char *)k->b, sizeof k->b, REMOVED_USER_PREFIX "%.*s%016" PRIx64, TIME_DIGITS,
                           (const char *)a->r.address.p, a->id);
    return slice_make(k->b, (size_t)n);
}

/* ---- removal ---- */

bool removed_user_is_kept(struct store *s, const struct account *a)
{
    return s->st.format >= STORE_FORMAT_SAFE_DEFAULTS && retention_ms(s) > 0 && !account_hidden(s, a->id);
}

static void attributes_clear(struct store *s, struct attribute_owner owner, const char *prefix)
{
    struct key k;
    struct slice key;
    struct slice value;
    struct holder_record holder;
    while (batch_get(s, TABLE_HOLDER, key_holder(&k, owner), &value) && record_holder_read(value, &holder) &&
           batch_first(s, TABLE_ATTRIBUTE, key_attribute(&k, holder.id, slice_str(prefix)), &key, &value))
        batch_attribute_set(s, owner, arena_copy(&s->command_arena, slice_from(key, sizeof holder.id)),
                            SLICE_LITERAL(""));
}

/* Personal API tokens end with the role, and the links that the user has made with a new role-change. Returns whether there was one. */
static bool access_end(struct store *s, const struct account *a)
{
    char key[ROLE_KEY_SIZE];
    struct key stamp;
    struct slice role;
    const bool had_role = batch_attribute_get(s, owner_cluster(), role_key(a->id, key), &role);
    batch_attribute_set(s, owner_cluster(), role_key(a->id, key), SLICE_LITERAL(""));
    batch_attribute_set(s, owner_account(a->id), SLICE_LITERAL("role-change"), key_u64(&stamp, s->modseq));
    attributes_clear(s, owner_account(a->id), "web.logins");
    attributes_clear(s, owner_account(a->id), "one-time-link");
    attributes_clear(s, owner_account(a->id), "calendar-link/");
    return had_role;
}

void removed_user_keep(struct store *s, struct account *a)
{
    struct key k;
    AUTO_BUF text = {};
    char placeholder[TIME_DIGITS + sizeof REMOVED_USER_DOMAIN];
    buf_put_u8(&text, a->r.state);
    buf_put_u8(&text, access_end(s, a));
    buf_append_slice(&text, a->r.address);
    dormant_begin(s, a->r.address, a->r.address);
    account_state_set(s, a, ACCOUNT_LOCKED);
    account_address_end(s, a);
    batch_del(s, TABLE_ADDRESS, key_address(&k, a->r.address));
    (void)members_notify(s, a->id);
    (void)snprintf(placeholder, sizeof placeholder, "%016" PRIx64 REMOVED_USER_DOMAIN, (uint64_t)s->st.time_ms);
    a->r.address = arena_copy(&s->batch_arena, slice_str(placeholder));
    a->dirty = true;
    s->st.accounts--;
    batch_setting_put(s, setting_name(&k, a), buf_slice(&text));
}

/* ---- erasure ---- */

bool removed_user_erase(struct store *s, uint64_t account)
{
    struct key k;
    if (!account_removed(s, account))
        return false;
    struct account *a = batch_account(s, account);
    batch_setting_put(s, setting_name(&k, a), SLICE_LITERAL(""));
    account_erase(s, a);
    return true;
}

bool removed_user_expire(struct store *s)
{
    struct slice key;
    struct slice value;
    struct removed_user first;
    const int64_t until_ms = s->st.time_ms - retention_ms(s);
    return s->st.format >= STORE_FORMAT_SAFE_DEFAULTS &&
           batch_seek(s, TABLE_SETTING, SLICE_LITERAL(REMOVED_USER_PREFIX), &key, &value) &&
           record_bytes_read(value, &value) && removed_user_read(key, value, &first) && first.removed_ms <= until_ms &&
           removed_user_erase(s, first.id);
}

/* ---- reinstating ---- */

static bool was_secured(struct store *s, uint64_t account, int64_t since_ms)
{
    struct slice value;
    uint64_t ms = 0;
    (void)batch_attribute_get(s, owner_account(account), SLICE_LITERAL("credentials.revoked"), &value);
    return slice_u64(value, INT64_MAX, &ms) == 0 && (int64_t)ms >= since_ms;
}

/* `user secure` has not seen what its account had shared with a removed user. */
static void secured_shares_end(struct store *s, const struct removed_user *user)
{
    struct key k;
    struct slice key;
    struct slice value;
    for (uint64_t owner = 0;
         batch_seek(s, TABLE_SHARED, key_pair(&k, user->id, owner + 1), &key, &value) && get_be64(key.p) == user->id;) {
        owner = get_be64(key.p + sizeof owner);
        if (was_secured(s, owner, user->removed_ms))
            share_end(s, owner, user->id);
    }
    for (uint64_t owner = 0; batch_seek(s, TABLE_DAV, DAV_KEY(&k, RECEIVED, user->id, owner), &key, &value) &&
                             key_starts(key, DAV_KEY(&k, RECEIVED, user->id));) {
        owner = key_dav_number(key, 0);
        const uint64_t collection = key_dav_number(key, 1);
        if (!was_secured(s, owner, user->removed_ms) || !dav_received_drop(s, owner, collection, user->id))
            owner++;
    }
}

static void attributes_reinstate(struct store *s, const struct account *a, bool has_new_address)
{
    char now[24];
    struct slice value;
    const struct attribute_owner owner = owner_account(a->id);
    if (batch_attribute_get(s, owner, SLICE_LITERAL(REMOVED_ROOM_ATTRIBUTE), &value))
        batch_attribute_set(s, owner, SLICE_LITERAL("room"), arena_copy(&s->command_arena, value));
    batch_attribute_set(s, owner, SLICE_LITERAL(REMOVED_ROOM_ATTRIBUTE), SLICE_LITERAL(""));
    (void)snprintf(now, sizeof now, "%" PRId64, s->st.time_ms / 1000);
    /* An OAuth token from before may be that of another owner of the address (node/identity/directory/address_tenure.h). */
    batch_attribute_set(s, owner, SLICE_LITERAL("renamed"), slice_str(now));
    batch_attribute_set(s, owner, SLICE_LITERAL(REINSTATED_ATTRIBUTE), slice_str(now));
    if (has_new_address) /* the sync may have given the entry another account */
        batch_attribute_set(s, owner, SLICE_LITERAL("directory.id"), SLICE_LITERAL(""));
}

[[nodiscard]] static int reinstate_check(struct store *s, const Merlion__UserReinstate *m, struct removed_user *user_r,
                                         struct slice *address_r, const char **why_r)
{
    struct key k;
    struct slice value;
    *why_r = "no such removed user";
    if (!account_removed(s, m->account))
        return ERR_NOTFOUND;
    const struct slice name = arena_copy(&s->command_arena, setting_name(&k, batch_account(s, m->account)));
    if (!removed_user_read(name, batch_string(s, TABLE_SETTING, name), user_r))
        return ERR_NOTFOUND;
    *why_r = "not a mail address";
    if (!address_check(&s->command_arena, slice_str(m->address), address_r))
        return ERR_INVALID;
    const int rc = domain_primary_check(s, address_domain(*address_r), why_r);
    if (rc)
        return rc;
    *why_r = "the domain is being renamed: try again when that is complete";
    if (domain_in_rename(s, address_domain(*address_r)))
        return ERR_CONFLICT;
    *why_r = "the address belongs to another user or an alias";
    if (address_lookup(batch_reader(s), *address_r, &value))
        return ERR_EXISTS;
    if (removal_address_check(s, *address_r, why_r) || removal_account(s, user_r->address) == user_r->id)
        return ERR_BUSY;
    return domain_users_check(s, *address_r, why_r);
}

void op_user_reinstate(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    struct key k;
    struct removed_user user;
    struct slice address;
    const char *why = nullptr;
    const int rc = reinstate_check(s, c->user_reinstate, &user, &address, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    struct account *a = batch_account(s, user.id);
    batch_setting_put(s, user.key, SLICE_LITERAL(""));
    domain_users_add(s, address);
    struct buf *record = batch_value(s);
    record_address_write(record, &(struct address_record){.kind = ADDRESS_USER, .account = a->id});
    batch_insert(s, TABLE_ADDRESS, key_address(&k, address), buf_slice(record));
    a->r.address = arena_copy(&s->batch_arena, address);
    a->dirty = true;
    s->st.accounts++;
    account_state_set(s, a, user.state);
    attributes_reinstate(s, a, !slice_eq(address, user.address));
    secured_shares_end(s, &user);
    (void)members_notify(s, a->id);
    removal_undo(s, address, address);
    r->id = a->id;
}
