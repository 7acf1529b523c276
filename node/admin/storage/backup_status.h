/* mailctl backup status. Main loop. */
#ifndef NODE_ADMIN_BACKUP_STATUS_H
#define NODE_ADMIN_BACKUP_STATUS_H

#include "node/admin/admin.h"

/* Adds the result of a backup or a verification to the call's audit record, where `backup status` finds it. answer: NULL if the
 * call has failed; borrowed. */
void admin_backup_result_record(struct admin_call *c, const json_t *answer);
struct bucket_state;
/* Adds notes about the bucket's backups to an answer. Any thread. */
void admin_backup_bucket_explain(const struct services *s, const struct bucket_state *st, json_t *answer);

#endif
