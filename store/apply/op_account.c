#include "store/account_parts.h"
#include "store/apply/email_state.h"
#include "store/apply/attribute_state.h"
#include "store/apply/domain_limits.h"
#include "store/apply/migration_state.h"
#include "store/apply/ownership_state.h"
#include "store/apply/removal_state.h"
#include "store/apply/revocation_state.h"
#include "store/conditions.h"
#include "store/hidden.h"
#include "store/migration.h"
#include "store/safe_defaults.h"
#include "store/tables/attribute_schema.h"
#include "store/user_changes.h"
#include "store/apply/mirror_state.h"

#include <stdio.h>

/* Accounts. */

enum { PASSWORD_MAX = 1024 };

static const struct {
    const char *name;
    uint8_t use; /* protocol/backend.h enum special_use */
} first_mailboxes[] = {{"INBOX", 0}, {"Archive", 1}, {"Drafts", 2}, {"Junk", 4}, {"Sent", 5}, {"Trash", 6}};

/* Where the new user's mail goes, if the user joins the domain's migration; else empty. A restored user does not join. */
static struct slice migration_delivery(struct store *s, const Merlion__UserAdd *u, struct slice address)
{
    char name[ATTRIBUTE_NAME_MAX];
    const struct attribute_owner domain = owner_domain(address_domain(address));
    struct slice delivery = {0}, left;
    if (s->st.format >= STORE_FORMAT_MIGRATION && !u->hidden &&
        !batch_attribute_get(s, domain, migration_left_name(address, name), &left))
        batch_attribute_get(s, domain, SLICE_LITERAL(MIGRATION_ENROLL), &delivery);
    return delivery;
}

void migration_address_vacate(struct store *s, struct slice address)
{
    char name[ATTRIBUTE_NAME_MAX];
    const struct attribute_owner domain = owner_domain(address_domain(address));
    struct slice job;
    if (s->st.format < STORE_FORMAT_MIGRATION || !batch_attribute_get(s, domain, SLICE_LITERAL(MIGRATION_JOB), &job))
        return;
    if (batch_attribute_count(s, domain) < store_attributes_max(OWNER_DOMAIN))
        batch_attribute_set(s, domain, migration_left_name(address, name), SLICE_LITERAL(MIGRATION_VACATED));
    else
        batch_attribute_set(s, domain, SLICE_LITERAL(MIGRATION_ENROLL), SLICE_LITERAL(""));
}

static void migration_enroll(struct store *s, const struct account *a, struct slice delivery)
{
    char name[MIGRATION_NAME_SIZE];
    AUTO_BUF value = {};
    if (delivery.n == 0)
        return;
    const struct migration_entry entry = {.is_staged = slice_eq(delivery, SLICE_LITERAL(MIGRATION_OLD)),
                                          .source = a->r.address};
    migration_entry_write(&entry, &value);
    batch_attribute_set(s, owner_domain(address_domain(a->r.address)), migration_entry_name(a->id, name),
                        buf_slice(&value));
}

static int user_add_check(struct store *s, const Merlion__UserAdd *u, struct slice *address_r, const char **why_r)
{
    struct slice v;
    *why_r = "not a mail address";
    if (!address_check(&s->command_arena, slice_str(u->address), address_r))
        return ERR_INVALID;
    *why_r = "the password's hash is too long";
    if (strlen(u->password) > PASSWORD_MAX)
        return ERR_TOOBIG;
    int rc = domain_primary_check(s, address_domain(*address_r), why_r);
    if (rc)
        return rc;
    const struct account *present = batch_account_find_any(s, *address_r);
    *why_r = present && account_hidden(s, present->id) ? "an unfinished restore has reserved that address"
                                                       : "a user or alias of that address exists";
    if (address_lookup(batch_reader(s), *address_r, &v))
        return ERR_EXISTS;
    if (removal_address_check(s, *address_r, why_r))
        return ERR_BUSY;
    if (domain_users_check(s, *address_r, why_r))
        return ERR_QUOTA;
    *why_r = "the domain's migration has too many users";
    if (migration_delivery(s, u, *address_r).n > 0 &&
        batch_attribute_count(s, owner_domain(address_domain(*address_r))) >= store_attributes_max(OWNER_DOMAIN))
        return ERR_QUOTA;
    return attributes_given_check(s, owner_account(s->st.next_account), u->attributes, u->n_attributes, why_r);
}

static uint8_t state_of(bool locked, bool keep_mail, bool keep_login)
{
    return !locked ? ACCOUNT_ACTIVE : keep_login ? ACCOUNT_NO_SENDING : keep_mail ? ACCOUNT_NO_LOGIN : ACCOUNT_LOCKED;
}

/* And counts those that may log in and not send, for whoever watches. */
void account_state_set(struct store *s, struct account *a, uint8_t state)
{
    struct slice v, text;
    uint64_t n = 0;
    bool was = a->r.state == ACCOUNT_NO_SENDING, is = state == ACCOUNT_NO_SENDING;
    a->r.state = state;
    user_change_log(s, a);
    if (was == is)
        return;
    if (batch_get(s, TABLE_SETTING, SLICE_LITERAL(STOPPED_USERS), &v) && record_bytes_read(v, &text))
        (void)slice_u64(text, UINT64_MAX, &n);
    char number[24];
    snprintf(number, sizeof number, "%llu", (unsigned long long)(is ? n + 1 : n - (n > 0)));
    struct buf *b = batch_value(s);
    record_bytes_write(b, slice_str(number));
    batch_put(s, TABLE_SETTING, SLICE_LITERAL(STOPPED_USERS), buf_slice(b));
}

void op_user_add(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__UserAdd *u = c->user_add;
    struct slice address;
    const char *why;
    int rc = user_add_check(s, u, &address, &why);
    if (rc) {
        op_refuse(r, rc, why);
        return;
    }
    domain_users_add(s, address);
    struct account *a = batch_account_new(s, address);
    a->r.password = arena_copy(&s->batch_arena, slice_str(u->password));
    a->r.quota = u->quota_bytes;
    a->r.quota_messages = u->has_quota_messages ? u->quota_messages : MESSAGES_AS_ALL;
    bool hidden = u->hidden && s->st.format >= STORE_FORMAT_HIDDEN;
    account_state_set(s, a, hidden ? ACCOUNT_LOCKED : state_of(u->locked, u->keep_mail, u->keep_login));
    if (hidden)
        chore_add(s, CHORE_HIDDEN, a->id);
    a->r.keep_days = KEEP_DAYS_ALL;
    for (size_t i = 0; i < sizeof first_mailboxes / sizeof *first_mailboxes; i++) {
        struct mailbox *m = batch_mailbox_new(s, a, slice_str(first_mailboxes[i].name), first_mailboxes[i].use, true);
        if (i == 0)
            a->r.inbox = m->id;
    }
    attributes_given_set(s, owner_account(a->id), u->attributes, u->n_attributes);
    migration_enroll(s, a, migration_delivery(s, u, address));
    r->id = a->id;
}

/* The account of an address as given, or NULL with the refusal made. */
static struct account *account_named(struct store *s, const char *given, Merlion__Result *r)
{
    struct slice address;
    struct account *a = NULL;
    if (!address_check(&s->command_arena, slice_str(given), &address))
        op_refuse(r, ERR_INVALID, "not a mail address");
    else if (!(a = batch_account_find_any(s, address)))
        op_refuse(r, ERR_NOTFOUND, "no such user");
    return a;
}

/* A new password is a reset, which also ends the app passwords: whoever had the old password may have made them. The exceptions are a
 * new hash of the same password (password_was), and a change by a user who keeps their devices. */
static void password_set(struct store *s, struct account *a, const Merlion__UserSet *u)
{
    if (!u->password[0])
        return;
    revocation_of_password(s, a, slice_str(u->password), u->password_was[0]);
    a->r.password = arena_copy(&s->batch_arena, slice_str(u->password));
    a->barred = a->barred || !u->password_was[0];
    if (s->st.format >= STORE_FORMAT_SAFE_DEFAULTS && !u->password_was[0] && !u->keep_app_passwords) {
        revocation_of_attribute(s, owner_account(a->id), SLICE_LITERAL("app-passwords"), SLICE_LITERAL(""));
        batch_attribute_set(s, owner_account(a->id), SLICE_LITERAL("app-passwords"), SLICE_LITERAL(""));
    }
}

static void lock_set(struct store *s, struct account *a, const Merlion__UserSet *u)
{
    const uint8_t state = state_of(u->locked, u->keep_mail, u->keep_login);
    const bool adds = s->st.format >= STORE_FORMAT_SAFE_DEFAULTS && account_state_is_stricter(state, a->r.state);
    if (!u->has_locked && !adds) /* without has_locked, a lock replaces only a weaker one */
        return;
    account_state_set(s, a, state);
    a->barred = a->barred || !account_logs_in(a->r.state);
}

static uint32_t keep_days_of(const Merlion__UserSet *u)
{
    return u->keep_as_all || u->keep_days > KEEP_DAYS_MAX ? KEEP_DAYS_ALL : u->keep_days;
}

static void account_activate(struct store *s, struct account *a)
{
    chore_done(s, CHORE_HIDDEN, a->id);
    user_change_log(s, a);
    members_notify(s, a->id);
}

/* The directory sync lifts only its own lock. An administrator's removes or changes the mark, or is stricter. */
static bool directory_lock_holds(struct store *s, const struct account *a, const char *expected)
{
    struct slice mark;
    return a->r.state == ACCOUNT_NO_LOGIN &&
           batch_attribute_get(s, owner_account(a->id), SLICE_LITERAL("directory.lock"), &mark) &&
           slice_eq(mark, slice_str(expected));
}

void op_user_set(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    const Merlion__UserSet *u = c->user_set;
    struct account *a = account_named(s, u->address, r);
    if (!a)
        return;
    uint64_t hidden = account_hidden(s, a->id) ? a->id : 0;
    if (s->st.format >= STORE_FORMAT_HIDDEN && u->activate != hidden) {
        op_refuse(r, ERR_NOTFOUND, "no such user");
        return;
    }
    if (strlen(u->password) > PASSWORD_MAX) {
        op_refuse(r, ERR_TOOBIG, "the password's hash is too long");
        return;
    }
    if (u->password_was[0] && !slice_eq(a->r.password, slice_str(u->password_was))) {
        op_refuse(r, ERR_CONFLICT, "the password was changed meanwhile");
        return;
    }
    if ((u->if_active && a->r.state != ACCOUNT_ACTIVE) ||
        (u->if_directory_lock[0] && s->st.format >= STORE_FORMAT_SAFE_DEFAULTS &&
         !directory_lock_holds(s, a, u->if_directory_lock))) {
        op_refuse(r, ERR_CONFLICT, "the user is locked already");
        return;
    }
    if (hidden)
        account_activate(s, a);
    password_set(s, a, u);
    lock_set(s, a, u);
    if (u->has_quota)
        kept_quota_set(s, a, u->quota_bytes);
    if (u->has_quota_messages)
        a->r.quota_messages = u->quota_messages_as_all ? MESSAGES_AS_ALL : u->quota_messages;
    quota_weigh(s, a);
    a->dirty = true;
    if ((u->has_quota || u->has_quota_messages) && email_index_of(s, a->id))
        email_wake(s, a->id);
    if (u->has_held && (bool)u->held != a->r.held)
        account_parts_hold(s, a, u->held);
    if (u->has_keep_days)
        kept_account_set(s, a, a->r.held, keep_days_of(u));
    kept_trim(s, a);
    r->id = a->id;
}

static bool removal_conditions_hold(struct store *s, const Merlion__UserRemove *m, const struct account *a)
{
    struct slice value;
    const Merlion__Attribute *expected = m->if_attribute;
    if (m->if_account && m->if_account != a->id)
        return false;
    struct account_usage used = batch_account_usage(s, a);
    if (m->has_if_usage && (m->if_messages != used.messages || m->if_bytes != used.bytes))
        return false;
    if (!expected)
        return true;
    struct slice name = slice_make(expected->name.data, expected->name.len);
    if (!attribute_name_valid(name))
        return false;
    batch_attribute_get(s, owner_account(a->id), name, &value);
    return slice_eq(value, slice_make(expected->value.data, expected->value.len));
}

void account_erase(struct store *s, struct account *a)
{
    account_state_set(s, a, ACCOUNT_LOCKED);
    account_parts_drop(s, a);
    attributes_drop(s, owner_account(a->id));
    batch_account_del(s, a);
}

void op_user_remove(struct store *s, const Merlion__Command *c, Merlion__Result *r)
{
    if (c->user_remove->removed && s->st.format >= STORE_FORMAT_SAFE_DEFAULTS) {
        if (removed_user_erase(s, c->user_remove->removed))
            r->id = c->user_remove->removed;
        else
            op_refuse(r, ERR_NOTFOUND, "no such removed user");
        return;
    }
    struct account *a = account_named(s, c->user_remove->address, r);
    const char *why;
    if (!a)
        return;
    if (address_primary_check(s, arena_lower(&s->command_arena, slice_str(c->user_remove->address)), &why)) {
        op_refuse(r, ERR_CONFLICT, why);
        return;
    }
    if (s->st.format >= STORE_FORMAT_CONDITIONS && !removal_conditions_hold(s, c->user_remove, a)) {
        op_refuse(r, ERR_CONFLICT, "the account was changed concurrently");
        return;
    }
    if (a->r.held) {
        op_refuse(r, ERR_DENIED, "the user is on hold: nothing of theirs may go");
        return;
    }
    r->id = a->id;
    a->barred = true;
    revocation_of_user(s, a);
    const struct slice address = a->r.address;
    const bool is_kept = !c->user_remove->erase && removed_user_is_kept(s, a);
    (is_kept ? removed_user_keep : account_erase)(s, a);
    migration_address_vacate(s, address);
    if (is_kept) /* of an earlier alias, whose return would wake the user's references in paired clusters */
        dormant_forget(s, address);
    address_change_record(s, is_kept ? ADDRESS_DORMANT : ADDRESS_REMOVED, address, SLICE_LITERAL(""));
    removal_user_begin(s, address, is_kept ? a->id : 0);
}
