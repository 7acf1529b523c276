/* maild --check-config. The main thread. */
#ifndef NODE_CHECK_CONFIG_H
#define NODE_CHECK_CONFIG_H

#include "node/core/config/config.h"

/* c: the result of config_load, even if that failed. Adds the problems that a node finds only when it starts, and prints
 * all of them. Writes no file and uses no network. Returns whether the configuration is valid. */
bool check_config(struct config *c);
/* The part of the check that a start and a reload log: adds the problems of ca_file, and of certificate files that load
 * only in part. */
void check_config_files(struct config *c);

#endif
