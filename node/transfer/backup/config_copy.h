/* Each node keeps a sealed copy of its configuration files in the replicated setting member.config.NAME, so that backups have them.
 * The secret is a sequence of (name, contents), both as buf_put_bytes writes them. A name is relative to maild.conf's directory. */
#ifndef NODE_BACKUP_CONFIG_COPY_H
#define NODE_BACKUP_CONFIG_COPY_H

#include "node/core/background/job.h"

#define CONFIG_COPY_DIRECTORY "restored-config" /* in the data directory */

/* On a shared thread. Its state is the node's struct config. */
extern const struct background_calls config_copy_job;

/* Offline: writes each node's files to DATA/CONFIG_COPY_DIRECTORY/NAME. keys: as from replication_keys. Returns the number of nodes;
 * one whose copy cannot be opened or written is left out. */
unsigned config_copies_extract(struct store *store, struct slice keys, const char *data);

#endif
