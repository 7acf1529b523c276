/* The cluster's settings by name, also the internal ones: reading them, and a command that changes them. Any thread. */
#ifndef NODE_CLUSTER_SETTING_H
#define NODE_CLUSTER_SETTING_H

#include "base/mem.h"
#include "base/slice.h"
#include "store/command.pb-c.h"
#include "store/store.h"

#include <jansson.h>

#define BACKUP_LAST_SETTING "backup.last" /* the time of the last backup: milliseconds since the epoch, in decimal */

/* Empty if it is unset. Valid until the view is closed. */
struct slice setting_get(struct store_view *v, const char *name);
/* The same for a member's own setting, such as its "role" or "zone". */
struct slice setting_of_member(struct store_view *v, uint64_t member, const char *key);
/* A JSON record as a new reference, or NULL. stored_r, which may be NULL, gets its bytes, in the arena. */
json_t *setting_record(struct store_view *v, const char *name, struct arena *a, struct slice *stored_r);

enum { SETTING_COMMAND_MAX = 10 };

/* Stays where it is, as it points into itself. */
struct setting_command {
    Merlion__Command command;
    Merlion__Settings op;
    Merlion__Setting one, more[SETTING_COMMAND_MAX - 1], *list[SETTING_COMMAND_MAX];
};
/* name and value are the caller's until the command is packed. Empty: the setting is removed. */
void setting_command(struct setting_command *s, const char *name, struct slice value);
/* Changes a further setting with the same command. */
void setting_command_add(struct setting_command *s, const char *name, struct slice value);
/* Compare-and-set: the command fails with ERR_CONFLICT unless the setting still is `stored`. */
void setting_swap_command(struct setting_command *s, const char *name, struct slice value, struct slice stored);
/* The same for a further setting. */
void setting_swap_add(struct setting_command *s, const char *name, struct slice value, struct slice stored);
/* A JSON record as a setting's value, in the arena. */
struct slice setting_record_text(const json_t *record, struct arena *a);

#endif
