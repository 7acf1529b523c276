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
/* A UserSet that locks or unlocks. */
Merlion__Command *state_command(struct arena *a, struct slice address, enum account_state state);
/* An empty name: no script is active afterwards. */
Merlion__Command *script_activate_command(struct arena *a, uint64_t account, const char *name);

#endif
