/* maild convert: writes a stopped node's data directory of the unnumbered format into the configured one, in the current
 * format. */
#ifndef NODE_OFFLINE_CONVERT_H
#define NODE_OFFLINE_CONVERT_H

#include "node/core/config/config.h"

/* old_dir is only read. lead: the node becomes a single-node cluster. Returns the exit code: 0, or 1 with the cause on
 * standard error. Run by root, it switches to the user that owns the data. */
int convert_command(const struct config *c, const char *old_dir, bool lead);

#endif
