/* The backups that can be read without access to a node's file system: the bucket, and the directories into which the cluster has
 * written a backup (node/transfer/backup/records.h). Main loop. */
#ifndef NODE_ADMIN_STORAGE_BACKUP_SOURCES_H
#define NODE_ADMIN_STORAGE_BACKUP_SOURCES_H

#include "node/admin/storage/backup_flow.h"

/* flow_begin for the backup that the argument `source` names. The call fails unless that is the bucket, or a recorded directory
 * of this node, and unless the HTTP API would accept all arguments. */
void flow_begin_at_source(struct admin_call *c, flow_work *work);

#endif
