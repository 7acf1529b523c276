/* Keeps true what the cluster knows of this node: its address, its certificate (replication_refresh). */
#ifndef NODE_MAINTENANCE_REFRESH_H
#define NODE_MAINTENANCE_REFRESH_H

#include "node/core/background/job.h"

extern const struct background_calls refresh_job;

#endif
