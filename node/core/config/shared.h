/* The part of maild.conf that a joining node takes over from the members (merlion-setup --inherit). */
#ifndef NODE_CONFIG_SHARED_H
#define NODE_CONFIG_SHARED_H

#include "base/buf.h"
#include "node/core/config/config.h"

/* Appends those sections of c's file, as "NAME = VALUE" lines with an empty line before each section. Appends nothing for a
 * node that serves no clients, or whose file has become invalid. */
void config_shared_write(const struct config *c, struct buf *out);

#endif
