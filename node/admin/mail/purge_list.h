/* The list of purges that can be undone, from format 8 on. Each is a JSON object in an attribute of the cluster. An undo needs only
 * the purge's id, which the retained mail carries, so it also works without the record. Main loop. */
#ifndef NODE_ADMIN_MAIL_PURGE_LIST_H
#define NODE_ADMIN_MAIL_PURGE_LIST_H

#include "node/admin/admin.h"

/* A new id, made of the time and a random number. */
uint64_t purge_id_new(const struct admin_call *c);
/* A new record of the purge that the call runs. When that ends, the caller adds "messages", "users", "events", and as "account" the
 * user who retains the mail longest. */
json_t *purge_record_new(const struct admin_call *c, struct slice criteria);
/* A new reference; nullptr if there is no such record. */
json_t *purge_record_get(struct store_view *v, uint64_t id);
/* Makes a command, in the call's arena, that stores the record, or removes it if it is nullptr. It also removes some expired records. */
void purge_record_command(struct admin_call *c, uint64_t id, const json_t *record, admin_command *command_r);
/* Whether a user who was removed after the purge has retained mail, which an undo does not reach. */
[[nodiscard]] bool purge_may_have_removed_users(const struct admin_call *c, const json_t *record);
/* Adds a note to the call's result for each of the latest purges after that time, with the command that repeats it. */
void purges_missed_report(struct admin_call *c, struct store_view *v, int64_t since_ms);

#endif
