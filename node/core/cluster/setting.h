/* A command that changes one setting of the cluster. */
#ifndef NODE_CLUSTER_SETTING_H
#define NODE_CLUSTER_SETTING_H

#include "base/mem.h"
#include "base/slice.h"
#include "store/command.pb-c.h"

#include <jansson.h>

/* Stays where it is, as it points into itself. */
struct setting_command {
    Merlion__Command command;
    Merlion__Settings op;
    Merlion__Setting one, *list[1];
};
/* name and value are the caller's until the command is packed. Empty: the setting is removed. */
void setting_command(struct setting_command *s, const char *name, struct slice value);
/* Compare-and-set of a JSON record: it fails with ERR_CONFLICT unless the setting still is `stored`. It points into the arena. */
void setting_swap_command(struct setting_command *s, const char *name, const json_t *record, struct slice stored,
                          struct arena *a);

#endif
