/* Audit records of commands for a stopped node. */
#ifndef NODE_OFFLINE_AUDIT_H
#define NODE_OFFLINE_AUDIT_H

#include "node/core/config/config.h"

/* Writes the record into the node's own files, from which the node replicates it when it runs again. A failure is a warning on
 * standard error, since it must not stop a recovery. */
void offline_audit(const struct config *c, const char *command, const char *argument);

#endif
