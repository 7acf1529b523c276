/* Keeps true what the cluster knows of this node: its address, its certificate (replication_refresh). */
#ifndef NODE_MAINTENANCE_REFRESH_H
#define NODE_MAINTENANCE_REFRESH_H

#include "node/core/runtime/services.h"

struct refresher;
struct refresher *refresher_start(struct services *s);
void refresher_stop(struct refresher **f); /* NULL is fine; before replication_stop */

#endif
