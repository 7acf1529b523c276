/* maild skip: gets a stopped node past a log entry that fails in apply. */
#ifndef NODE_OFFLINE_SKIP_H
#define NODE_OFFLINE_SKIP_H

#include "node/core/config/config.h"

/* Finds the first command of the log that fails, and prints it. If `which` ("INDEX.PLACE", or NULL) names that command, it is
 * added to the skip list. Returns the exit code: 0, 1 when the request was refused, or 2 when a failing command was only printed. */
int skip_command(const struct config *c, const char *which);

#endif
