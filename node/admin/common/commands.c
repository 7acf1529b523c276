#include "node/admin/common/commands.h"

#include "store/binary.h"
#include "store/revocations.h"
#include "store/safe_defaults.h"

Merlion__Command *command_new(struct arena *a, Merlion__Command__OpCase op)
{
    Merlion__Command *command = PROTO_NEW(a, Command, command);
    command->op_case = op;
    return command;
}

char **command_list_of_one(struct arena *a, struct slice text)
{
    char **list = (char **)arena_alloc(a, sizeof *list);
    list[0] = arena_str(a, text);
    return list;
}

Merlion__Command *state_command(struct arena *a, struct slice address, enum account_state state)
{
    Merlion__Command *command = command_new(a, MERLION__COMMAND__OP_USER_SET);
    Merlion__UserSet *op = command->user_set = PROTO_NEW(a, UserSet, user_set);
    op->address = arena_str(a, address);
    op->has_locked = true;
    op->locked = state != ACCOUNT_ACTIVE;
    op->keep_mail = state == ACCOUNT_NO_LOGIN;
    op->keep_login = state == ACCOUNT_NO_SENDING;
    return command;
}

Merlion__Command *lock_command(struct arena *a, struct store_view *v, struct slice address, enum account_state state)
{
    struct store_account account;
    const bool store_compares = store_view_format(v) >= STORE_FORMAT_SAFE_DEFAULTS;
    if (!store_compares && store_account_find(v, address, &account) == 0 &&
        account_state_is_stricter(account.state, state))
        state = account.state;
    Merlion__Command *command = state_command(a, address, state);
    command->user_set->has_locked = !store_compares;
    return command;
}

Merlion__Command *script_activate_command(struct arena *a, uint64_t account, const char *name)
{
    Merlion__Command *command = command_new(a, MERLION__COMMAND__OP_SCRIPT_ACTIVATE);
    Merlion__ScriptActivate *op = command->script_activate = PROTO_NEW(a, ScriptActivate, script_activate);
    op->owner = PROTO_NEW(a, ScriptOwner, script_owner);
    op->owner->account = account;
    op->name = arena_str(a, slice_str(name));
    op->role = MERLION__SCRIPT_ROLE__SCRIPT_ACTIVE;
    return command;
}

void user_add_attribute(struct arena *a, Merlion__UserAdd *op, const char *name, struct slice value)
{
    if (value.n == 0)
        return;
    Merlion__Attribute *attribute = op->attributes[op->n_attributes++] = PROTO_NEW(a, Attribute, attribute);
    attribute->name = (ProtobufCBinaryData){strlen(name), (uint8_t *)name};
    attribute->value = (ProtobufCBinaryData){value.n, (uint8_t *)value.p};
}
