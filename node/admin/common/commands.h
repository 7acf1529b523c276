/* Builds store commands. The functions allocate everything in, or copy it into, the arena. Any thread. */
#ifndef NODE_ADMIN_COMMANDS_H
#define NODE_ADMIN_COMMANDS_H

#include "store/command.pb-c.h"
#include "store/store.h"

/* Declares `command` and its message `op`. */
#define COMMAND(type, field, case_name)                                                                                \
    Merlion__Command command = MERLION__COMMAND__INIT;                                                                 \
    Merlion__##type op;                                                                                                \
    merlion__##field##__init(&op);                                                                                     \
    command.field = &op;                                                                                               \
    command.op_case = MERLION__COMMAND__OP_##case_name

/* The caller adds the message of the operation. */
Merlion__Command *command_new(struct arena *a, Merlion__Command__OpCase op);
/* For a repeated string field. */
char **command_list_of_one(struct arena *a, struct slice text);
/* A UserSet that replaces the lock, also with a weaker one or none. */
Merlion__Command *state_command(struct arena *a, struct slice address, enum account_state state);
/* A UserSet that adds a lock: a stricter one stays. Below STORE_FORMAT_SAFE_DEFAULTS that holds only for one that the view shows. */
Merlion__Command *lock_command(struct arena *a, struct store_view *v, struct slice address, enum account_state state);
/* Adds an attribute, unless its value is empty. op->attributes must have space, and name and value are borrowed. */
void user_add_attribute(struct arena *a, Merlion__UserAdd *op, const char *name, struct slice value);
/* An empty name: no script is active afterwards. */
Merlion__Command *script_activate_command(struct arena *a, uint64_t account, const char *name);

#endif
