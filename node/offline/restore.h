/* `maild restore`: a new cluster's first node out of a backup, in a data folder that has no cluster. Returns an exit code. */
#ifndef NODE_OFFLINE_RESTORE_H
#define NODE_OFFLINE_RESTORE_H

#include "node/config/config.h"

enum { RESTORE_DONE = 0, RESTORE_FAILED = 1 };

/* point NULL: the newest one. keep_cold: cold bodies stay in the bucket. */
int restore_command(const struct config *c, const char *folder, const char *point, bool keep_cold);
/* One was cut short there: the folder has no whole cluster. */
bool restore_is_unfinished(const char *data);

#endif
