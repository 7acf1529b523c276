/* The life cycle of a user's lock, credentials and API tokens. Main loop.
 *
 * A leaver's credentials are not changed: node/identity/auth/admission.c refuses a leaver, so an undo brings them all back. Their personal API
 * tokens move into the account's attributes, where they have no effect and are deleted with it. */
#include "base/json.h"
#include "node/identity/access/credentials.h"
#include "node/admin/accounts/user_credentials.h"
#include "node/admin/lifecycle/parts.h"
#include "node/identity/auth/admission.h"
#include "node/identity/auth/link_attribute.h"
#include "node/identity/auth/password_history_write.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/auth/totp_state.h"
#include "node/identity/auth/web_login.h"
#include "node/identity/directory/sync/attributes.h"

/* ---- the lock ---- */

static Merlion__Command *state_next(struct lifecycle *l, enum account_state wanted)
{
    return l->account.state == wanted ? NULL : state_command(&l->arena, l->account.address, wanted);
}

/* A lock by the directory sync is the sync's to decide again. */
static enum account_state state_before(const struct lifecycle *l)
{
    struct slice mark = lifecycle_attribute(l, ATTRIBUTE_DIRECTORY_LOCK);
    if (mark.n == 0 || l->account.state != ACCOUNT_NO_LOGIN)
        return l->account.state;
    return slice_eq(mark, SLICE_LITERAL(DIRECTORY_LOCK_NO_SENDING)) ? ACCOUNT_NO_SENDING : ACCOUNT_ACTIVE;
}

void lifecycle_profile_remember(struct lifecycle *l, json_t *was, Merlion__Command *command)
{
    json_object_set_new(was, "state", json_integer(state_before(l)));
    lifecycle_unset(l, command, ATTRIBUTE_DIRECTORY_LOCK);
}

/* Only an order that sets a forward or a reply lifts the refusal of mail. */
Merlion__Command *lifecycle_profile_leave(struct lifecycle *l)
{
    bool needs_mail = json_object_size(lifecycle_todo(l, "forward")) || json_object_size(lifecycle_todo(l, "reply"));
    if (account_logs_in(l->account.state))
        return lock_command(&l->arena, l->view, l->account.address, ACCOUNT_NO_LOGIN);
    return needs_mail ? state_next(l, ACCOUNT_NO_LOGIN) : NULL;
}

Merlion__Command *lifecycle_profile_reinstate(struct lifecycle *l)
{
    enum account_state was = (enum account_state)json_integer_value(lifecycle_was(l, "state"));
    if (!account_logs_in(was) || !account_uses_directory(l->view, &l->account, NULL) ||
        lifecycle_attribute(l, ATTRIBUTE_DIRECTORY_STATE).n == 0)
        return state_next(l, was);
    if (lifecycle_attribute(l, ATTRIBUTE_DIRECTORY_LOCK).n > 0)
        return state_next(l, ACCOUNT_NO_LOGIN);
    return lifecycle_set(l, lifecycle_attributes(l), ATTRIBUTE_DIRECTORY_LOCK,
                         slice_str(was == ACCOUNT_ACTIVE ? DIRECTORY_LOCK_ACTIVE : DIRECTORY_LOCK_NO_SENDING));
}

Merlion__Command *lifecycle_profile_secure(struct lifecycle *l)
{
    const struct store_account *a = &l->account;
    if (!account_logs_in(a->state) && slice_eq(a->password, slice_str(l->call->password)))
        return NULL;
    memset(l->parts, 0, sizeof l->parts); /* the thief may have changed any of them until now */
    Merlion__Command *command = lock_command(&l->arena, l->view, a->address, ACCOUNT_NO_LOGIN);
    command->user_set->password = l->call->password;
    return command;
}

/* ---- credentials ---- */

Merlion__Command *lifecycle_credentials_secure(struct lifecycle *l)
{
    if (l->parts[l->part].done++ && !user_credentials_remain(l->call, l->view, l->account.id))
        return NULL;
    Merlion__Command *command = lifecycle_attributes(l);
    user_credentials_revoke(l->call, l->view, l->account.id, &l->arena, command->attributes_set);
    if (account_password_kind(l->view, &l->account) == CREDENTIAL_DIRECTORY_PASSWORD)
        password_history_end(l->view, &l->arena, command->attributes_set, l->account.id);
    lifecycle_unset(l, command, WEB_LOGINS_ATTRIBUTE);
    lifecycle_unset(l, command, LINK_ATTRIBUTE);
    return lifecycle_unset(l, command, ATTRIBUTE_TOTP);
}

/* ---- API tokens ---- */

struct token_move {
    struct lifecycle *leaver;
    Merlion__Command *command;
};

static Merlion__AttributesSet *token_command(struct token_move *m)
{
    m->command = lifecycle_attributes(m->leaver);
    m->command->attributes_set->notify = true;
    return m->command->attributes_set;
}

static bool token_suspend(void *arg, struct slice key, struct slice stored)
{
    struct token_move *m = arg;
    struct lifecycle *l = m->leaver;
    struct token_record t;
    char name[sizeof LEAVER_TOKEN_PREFIX + TOKEN_KEY_SIZE];
    if (!token_record_decode(stored, &t) || !token_is_personal(&t) || token_maker(l->view, &t) != l->account.id)
        return true;
    Merlion__AttributesSet *set = token_command(m);
    snprintf(name, sizeof name, LEAVER_TOKEN_PREFIX "%.*s", (int)key.n, (const char *)key.p);
    attribute_change_expect(&l->arena, attributes_command_add(&l->arena, set, owner_cluster(), key, slice_str("")),
                            stored);
    attributes_command_add(&l->arena, set, owner_account(l->account.id), slice_str(name), stored);
    return false;
}

bool lifecycle_may_be_secured(const struct lifecycle *l)
{
    int64_t ms = credentials_revoked_ms(l->view, l->account.id);
    return ms > json_get_int(l->record, "since_ms") && ms > json_get_int(l->record, "revoked_ms");
}

/* A new token that has taken the name stays. */
static bool token_resume(void *arg, struct slice name, struct slice stored)
{
    struct token_move *m = arg;
    struct lifecycle *l = m->leaver;
    Merlion__AttributesSet *set = token_command(m);
    lifecycle_replace(l, m->command, arena_str(&l->arena, name), slice_str("")); /* unless it is revoked meanwhile */
    if (lifecycle_may_be_secured(l))
        return false;
    Merlion__AttributeChange *change =
        attributes_command_add(&l->arena, set, owner_cluster(), slice_from(name, strlen(LEAVER_TOKEN_PREFIX)), stored);
    attribute_change_expect(&l->arena, change, slice_str(""));
    change->optional = true;
    return false;
}

Merlion__Command *lifecycle_roles_leave(struct lifecycle *l)
{
    struct token_move m = {.leaver = l};
    if (lifecycle_todo(l, "tokens"))
        store_attribute_each(l->view, owner_cluster(), SLICE_LITERAL(TOKEN_PREFIX), slice_str(""), token_suspend, &m);
    return m.command;
}

Merlion__Command *lifecycle_roles_reinstate(struct lifecycle *l)
{
    struct token_move m = {.leaver = l};
    store_attribute_each(l->view, owner_account(l->account.id), SLICE_LITERAL(LEAVER_TOKEN_PREFIX TOKEN_PREFIX),
                         slice_str(""), token_resume, &m);
    return m.command;
}
