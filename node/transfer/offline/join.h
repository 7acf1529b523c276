/* maild join and its options. Each reads the token from standard input, and returns the exit code. */
#ifndef NODE_OFFLINE_JOIN_H
#define NODE_OFFLINE_JOIN_H

#include "node/core/config/config.h"

enum { JOIN_DONE = 0, JOIN_FAILED = 1, JOIN_USAGE = 2, JOIN_NOT_YET = 3, JOIN_CANNOT_TELL = 4 };

int join_command(const struct config *c);
/* --check: is this node, running or stopped, a member of the token's cluster? */
int join_check_command(const struct config *c);
/* --show-config: prints what the cluster's nodes have in common in maild.conf, with this machine's addresses. */
int join_config_command(void);

#endif
