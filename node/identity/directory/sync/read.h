/* The first stage of a sync: reading the directory. Blocks. */
#ifndef NODE_DIRECTORY_SYNC_READ_H
#define NODE_DIRECTORY_SYNC_READ_H

#include "node/identity/directory/sync/run.h"

/* Reads all users and groups from one server. After any failure it starts again with the next one, because a paged search cannot
 * continue elsewhere. `config` must be unsealed, and the snapshot empty.
 * On an error, which is explained in run->error, the snapshot has the largest part that any server has sent. */
int sync_read(struct sync_run *run, const struct ldap_config *config, struct sync_snapshot *snapshot_r);

#endif
