/* A node's data folder, for commands that work on it while the node does not run. */
#ifndef NODE_OFFLINE_FOLDER_H
#define NODE_OFFLINE_FOLDER_H

#include <stdbool.h>

enum { FOLDER_PATH_SIZE = 4400 };

/* Writes DIR/NAME to `out`, and returns that. A path that is too long becomes "", which names no file. */
const char *folder_path(char out[FOLDER_PATH_SIZE], const char *dir, const char *name);
bool folder_has(const char *dir, const char *name);

/* Where root runs the command and the folder is another user's, the process becomes that user, for good: the node could not
 * open what root made. Says on standard error what is wrong. 0 or err.h. */
int folder_owner_become(const char *data);
/* live_r: a node runs on the folder. Its lock is held until the process ends, so that none starts meanwhile. Says on
 * standard error what is wrong. 0 or err.h. */
int folder_lock(const char *data, bool *live_r);
/* No node has ever run on it. */
bool folder_is_new(const char *data);
/* The same where no node may run: ERR_BUSY when one does. */
int folder_take(const char *data);

#endif
