/* Turns the changes of a plan into commands. The store's commands name users by address and have few conditions, so each step
 * first checks in a fresh view that its user or alias is still the one that was planned for. */
#include "base/arena_take.h"
#include "node/identity/auth/session_credential.h"
#include "node/identity/auth/web_login.h"
#include "node/identity/directory/address_tenure.h"
#include "node/identity/directory/sync/internal.h"
#include "store/binary.h"
#include "store/safe_defaults.h"

struct step {
    const struct sync_plan *plan;
    const struct sync_change *change;
    int64_t now_ms;
    struct store_view *view;
    struct arena *arena;
    Merlion__Command *command;
    struct store_account account; /* after user_find */
};

static char *text(const char *s)
{
    return (char *)s;
}

static char **list_of_one(const struct step *s, const char *item)
{
    char **list = arena_alloc(s->arena, sizeof *list);
    list[0] = text(item);
    return list;
}

static bool user_find(struct step *s, const char *address)
{
    return store_account_find(s->view, slice_str(address), &s->account) == 0 &&
           slice_eq(attribute_value(s->view, owner_account(s->account.id), ATTRIBUTE_DIRECTORY_ID),
                    slice_str(s->change->id));
}

static bool alias_is_local(const struct step *s, const char *address)
{
    struct slice targets;
    return store_alias_find(s->view, slice_str(address), &targets) == 0 &&
           attribute_value(s->view, owner_alias(slice_str(address)), ATTRIBUTE_DIRECTORY_ALIAS).n == 0;
}

/* ---- attributes ---- */

static Merlion__Attribute *attribute_new(const struct step *s, const char *name, struct slice value)
{
    Merlion__Attribute *attribute = PROTO_NEW(s->arena, Attribute, attribute);
    attribute->name = binary_of(slice_str(name));
    attribute->value = binary_of(value);
    return attribute;
}

static Merlion__Attribute **attributes_given(const struct step *s)
{
    Merlion__Attribute **all = arena_alloc(s->arena, SYNC_ATTRIBUTES_MAX * sizeof(Merlion__Attribute *));
    for (size_t i = 0; i < s->change->attribute_n; i++)
        all[i] = attribute_new(s, s->change->attributes[i].name, s->change->attributes[i].value);
    return all;
}

static enum sync_step attribute_set(const struct step *s, const char *name, struct slice value)
{
    attributes_command_add(s->arena, attributes_command(s->arena, s->command), owner_account(s->account.id),
                           slice_str(name), value);
    return SYNC_STEP_COMMAND;
}

static struct slice former_mark(const struct step *s)
{
    struct buf mark = {0};
    buf_printf(&mark, DIRECTORY_ALIAS_FORMER " %s", s->change->id);
    return arena_take(s->arena, &mark);
}

static void former_add(const struct step *s, const char *address)
{
    attributes_command_add(s->arena, s->command->attributes_set, owner_alias(slice_str(address)),
                           SLICE_LITERAL(ATTRIBUTE_DIRECTORY_ALIAS), former_mark(s))
        ->optional = true;
}

/* Sessions that logged in with the old password must end. */
static bool ends_sessions(const struct sync_change *c)
{
    for (size_t i = 0; i < c->attribute_n; i++)
        if (strcmp(c->attributes[i].name, ATTRIBUTE_DIRECTORY_PASSWORD_STAMP) == 0)
            return true;
    return c->phase == SYNC_ADOPT;
}

static enum sync_step attributes_set(const struct step *s)
{
    const struct sync_change *c = s->change;
    Merlion__AttributesSet *set = attributes_command(s->arena, s->command);
    for (size_t i = 0; i < c->attribute_n; i++)
        attributes_command_add(s->arena, set, owner_account(s->account.id), slice_str(c->attributes[i].name),
                               c->attributes[i].value);
    set->notify = ends_sessions(c);
    if (c->former)
        former_add(s, c->former);
    return c->attribute_n ? SYNC_STEP_COMMAND : SYNC_STEP_NONE;
}

static enum sync_step hold_step(struct step *s, size_t step)
{
    const struct sync_change *c = s->change;
    if (step > 0)
        return SYNC_STEP_DONE;
    attributes_command_add(s->arena, attributes_command(s->arena, s->command), owner_domain(slice_str(c->address)),
                           slice_str(c->attributes[0].name), c->attributes[0].value);
    return SYNC_STEP_COMMAND;
}

/* ---- users ---- */

static Merlion__UserSet *user_set(const struct step *s)
{
    Merlion__UserSet *op = PROTO_NEW(s->arena, UserSet, user_set);
    op->address = text(s->change->address);
    s->command->op_case = MERLION__COMMAND__OP_USER_SET;
    s->command->user_set = op;
    return op;
}

static enum sync_step state_set(const struct step *s, enum account_state state)
{
    Merlion__UserSet *op = user_set(s);
    op->has_locked = true;
    op->locked = op->keep_mail = state != ACCOUNT_ACTIVE;
    op->keep_login = state == ACCOUNT_NO_SENDING;
    op->if_active = s->account.state == ACCOUNT_ACTIVE;
    if (store_view_format(s->view) < STORE_FORMAT_SAFE_DEFAULTS)
        return SYNC_STEP_COMMAND;
    /* A lock that an administrator adds meanwhile stays. */
    if (s->change->phase == SYNC_LOCK)
        op->has_locked = false;
    else
        op->if_directory_lock = text(state == ACCOUNT_ACTIVE ? DIRECTORY_LOCK_ACTIVE : DIRECTORY_LOCK_NO_SENDING);
    return SYNC_STEP_COMMAND;
}

/* The local password ends, so that no backup, export or later disconnection can bring it back. */
static enum sync_step adopt_step(struct step *s, size_t step)
{
    if (step > 1)
        return SYNC_STEP_DONE;
    if (step == 0)
        return user_find(s, s->change->address) ? attributes_set(s) : SYNC_STEP_STALE;
    if (store_account_find(s->view, slice_str(s->change->address), &s->account) != 0 ||
        !account_uses_directory(s->view, &s->account, nullptr))
        return SYNC_STEP_NONE;
    Merlion__UserSet *op = user_set(s);
    op->password = text(s->plan->password);
    op->keep_app_passwords = true;
    return SYNC_STEP_COMMAND;
}

/* The mark is set before the lock and removed after it, so no lock of the sync ever passes for an administrator's. */
static enum sync_step lock_step(struct step *s, size_t step)
{
    if (step > 1)
        return SYNC_STEP_DONE;
    if (!user_find(s, s->change->address))
        return SYNC_STEP_STALE;
    bool unchanged = s->account.state == s->change->state;
    if (step == 0)
        return unchanged ? attributes_set(s) : SYNC_STEP_STALE;
    return unchanged ? state_set(s, ACCOUNT_NO_LOGIN) : attribute_set(s, ATTRIBUTE_DIRECTORY_LOCK, slice_str(""));
}

/* Web logins from before the lock end first. */
static enum sync_step unlock_step(struct step *s, size_t step)
{
    if (step > 2)
        return SYNC_STEP_DONE;
    if (!user_find(s, s->change->address))
        return SYNC_STEP_STALE;
    if (step == 2)
        return attributes_set(s);
    struct attribute_owner owner = owner_account(s->account.id);
    if (s->account.state != ACCOUNT_NO_LOGIN || attribute_value(s->view, owner, ATTRIBUTE_DIRECTORY_LOCK).n == 0)
        return SYNC_STEP_STALE;
    if (step == 1)
        return state_set(s, s->change->state);
    bool logins = attribute_value(s->view, owner, WEB_LOGINS_ATTRIBUTE).n > 0;
    return logins ? attribute_set(s, WEB_LOGINS_ATTRIBUTE, slice_str("")) : SYNC_STEP_NONE;
}

static enum sync_step update_step(struct step *s, size_t step)
{
    if (step > 1)
        return SYNC_STEP_DONE;
    if (!user_find(s, s->change->address))
        return SYNC_STEP_STALE;
    if (step == 1)
        return attributes_set(s);
    if (!s->change->has_quota)
        return SYNC_STEP_NONE;
    Merlion__UserSet *op = user_set(s);
    op->has_quota = true;
    op->quota_bytes = s->change->quota;
    return SYNC_STEP_COMMAND;
}

static enum sync_step add_step(struct step *s, size_t step)
{
    if (step > 0)
        return SYNC_STEP_DONE;
    Merlion__UserAdd *op = PROTO_NEW(s->arena, UserAdd, user_add);
    op->address = text(s->change->address);
    op->password = text(s->plan->password);
    op->quota_bytes = s->change->quota;
    op->locked = op->keep_mail = s->change->state != ACCOUNT_ACTIVE;
    op->attributes = attributes_given(s);
    op->n_attributes = s->change->attribute_n;
    s->command->op_case = MERLION__COMMAND__OP_USER_ADD;
    s->command->user_add = op;
    return SYNC_STEP_COMMAND;
}

/* ---- aliases ---- */

static Merlion__AliasAdd *alias_add(const struct step *s, const char *address)
{
    Merlion__AliasAdd *op = PROTO_NEW(s->arena, AliasAdd, alias_add);
    op->address = text(address);
    s->command->op_case = MERLION__COMMAND__OP_ALIAS_ADD;
    s->command->alias_add = op;
    return op;
}

static enum sync_step alias_set_step(struct step *s, size_t step)
{
    const struct sync_change *c = s->change;
    if (step > 0)
        return SYNC_STEP_DONE;
    if (!c->adopts && alias_is_local(s, c->address))
        return SYNC_STEP_STALE;
    for (size_t i = 0; i < c->address_n; i++)
        if (hash_table_get(&s->plan->failed, slice_str(c->addresses[i])))
            return SYNC_STEP_STALE;
    Merlion__AliasAdd *op = alias_add(s, c->address);
    op->targets = (char **)c->addresses;
    op->n_targets = c->address_n;
    op->attributes = attributes_given(s);
    op->n_attributes = c->attribute_n;
    return SYNC_STEP_COMMAND;
}

/* After a failure, a list may still refer to the parts that were to be replaced. */
static enum sync_step alias_remove_step(struct step *s, size_t step)
{
    if (step > 0)
        return SYNC_STEP_DONE;
    if (alias_is_local(s, s->change->address) || hash_table_get(&s->plan->failed, slice_str(s->change->id)))
        return SYNC_STEP_STALE;
    Merlion__AliasRemove *op = PROTO_NEW(s->arena, AliasRemove, alias_remove);
    op->address = text(s->change->address);
    s->command->op_case = MERLION__COMMAND__OP_ALIAS_REMOVE;
    s->command->alias_remove = op;
    return SYNC_STEP_COMMAND;
}

/* ---- renames ---- */

enum { RENAME_ANNOUNCE, RENAME_REDIRECT, RENAME_MOVE, RENAME_MARK, RENAME_FORWARDS_FIRST };

static enum sync_step rename_announce(const struct step *s)
{
    const struct sync_change *c = s->change;
    Merlion__AttributesSet *set = attributes_command(s->arena, s->command);
    struct slice from = slice_str(c->address);
    bool same_domain = slice_eq(address_domain(from), address_domain(slice_str(c->to)));
    address_tenure_restart(s->arena, set, s->account.id, s->now_ms);
    if (!c->no_alias)
        attributes_command_add(s->arena, set, owner_account(s->account.id), SLICE_LITERAL(ATTRIBUTE_DIRECTORY_RENAME),
                               same_domain ? slice_first(from, slice_find(from, '@')) : from);
    return SYNC_STEP_COMMAND;
}

/* UserRename takes over an alias only if it leads to the user. */
static enum sync_step rename_redirect(const struct step *s)
{
    struct slice targets;
    if (store_alias_find(s->view, slice_str(s->change->to), &targets) != 0 ||
        slice_eq(targets, slice_str(s->change->address)))
        return SYNC_STEP_NONE;
    if (!s->change->adopts && alias_is_local(s, s->change->to))
        return SYNC_STEP_STALE;
    Merlion__AliasAdd *op = alias_add(s, s->change->to);
    op->targets = list_of_one(s, s->change->address);
    op->n_targets = 1;
    op->attributes = attributes_given(s);
    op->attributes[op->n_attributes++] = attribute_new(s, ATTRIBUTE_DIRECTORY_ALIAS, former_mark(s));
    return SYNC_STEP_COMMAND;
}

static enum sync_step rename_move(const struct step *s)
{
    const struct sync_change *c = s->change;
    Merlion__UserRename *op = PROTO_NEW(s->arena, UserRename, user_rename);
    op->from = text(c->address);
    op->to = text(c->to);
    op->no_alias = c->no_alias;
    op->aliases = (char **)c->addresses;
    op->n_aliases = c->address_n;
    op->catch_alls = list_of_one(s, strchr(c->address, '@') + 1);
    op->n_catch_alls = 1;
    s->command->op_case = MERLION__COMMAND__OP_USER_RENAME;
    s->command->user_rename = op;
    return SYNC_STEP_COMMAND;
}

static enum sync_step forward_retarget(const struct step *s, uint64_t account)
{
    Merlion__ForwardRetarget *op = PROTO_NEW(s->arena, ForwardRetarget, forward_retarget);
    op->account = account;
    op->from = text(s->change->address);
    op->to = text(s->change->to);
    s->command->op_case = MERLION__COMMAND__OP_FORWARD_RETARGET;
    s->command->forward_retarget = op;
    return SYNC_STEP_OPTIONAL;
}

static enum sync_step rename_step(struct step *s, size_t step)
{
    const struct sync_change *c = s->change;
    if (step >= RENAME_FORWARDS_FIRST) {
        size_t i = step - RENAME_FORWARDS_FIRST;
        return i < c->forward_n ? forward_retarget(s, c->forwards[i]) : SYNC_STEP_DONE;
    }
    if (!user_find(s, step == RENAME_MARK ? c->to : c->address))
        return SYNC_STEP_STALE;
    if (step == RENAME_ANNOUNCE)
        return rename_announce(s);
    if (step == RENAME_REDIRECT)
        return rename_redirect(s);
    if (step == RENAME_MOVE)
        return rename_move(s);
    if (c->no_alias)
        return SYNC_STEP_NONE;
    attribute_set(s, ATTRIBUTE_DIRECTORY_RENAME, slice_str(""));
    former_add(s, c->address);
    return SYNC_STEP_COMMAND;
}

static const struct {
    const char *name;
    enum sync_step (*step)(struct step *s, size_t step);
} phases[SYNC_PHASES] = {
    [SYNC_HOLD] = {"removal hold", hold_step},        [SYNC_ADOPT] = {"user adopt", adopt_step},
    [SYNC_LOCK] = {"user lock", lock_step},           [SYNC_UNLOCK] = {"user unlock", unlock_step},
    [SYNC_UPDATE] = {"user set", update_step},        [SYNC_ADD] = {"user add", add_step},
    [SYNC_VACATE] = {"user rename", rename_step},     [SYNC_RENAME] = {"user rename", rename_step},
    [SYNC_PART_SET] = {"alias set", alias_set_step},  [SYNC_LIST_SET] = {"alias set", alias_set_step},
    [SYNC_ALIAS_SET] = {"alias set", alias_set_step}, [SYNC_ALIAS_REMOVE] = {"alias remove", alias_remove_step},
};

enum sync_step sync_change_step(const struct sync_plan *plan, const struct sync_change *change, size_t step,
                                int64_t now_ms, struct store_view *v, struct arena *a, Merlion__Command *command_r)
{
    struct step s = {.plan = plan, .change = change, .now_ms = now_ms, .view = v, .arena = a, .command = command_r};
    merlion__command__init(command_r);
    return phases[change->phase].step(&s, step);
}

void sync_change_failed(struct sync_plan *plan, const struct sync_change *change)
{
    if (change->phase < SYNC_ADD || change->phase > SYNC_LIST_SET)
        return;
    hash_table_put(&plan->failed, slice_str(change->to ? change->to : change->address), plan);
    hash_table_put(&plan->failed, slice_str(change->id), plan);
}

const char *sync_change_name(const struct sync_change *change)
{
    return phases[change->phase].name;
}
