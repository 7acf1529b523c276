/* A command around the message of its operation. Pure. */
#ifndef STORE_COMMAND_OF_H
#define STORE_COMMAND_OF_H

#include "store/command.pb-c.h"

/* The message is borrowed: COMMAND_OF(USER_SET, user_set, &op). */
#define COMMAND_OF(case_name, field, message)                                                                          \
    ((Merlion__Command){.base = PROTOBUF_C_MESSAGE_INIT(&merlion__command__descriptor),                                \
                        .op_case = MERLION__COMMAND__OP_##case_name,                                                   \
                        .field = (message)})

#endif
