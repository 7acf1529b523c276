/* Files that other layers keep in DIR/node, so that they go when the node is reset. */
#ifndef REPLICATION_NODE_FILE_H
#define REPLICATION_NODE_FILE_H

#include "base/err.h"
#include "base/slice.h"

/* Replaces the file atomically and durably. Blocks; any thread. */
int node_file_replace(const char *data_dir, const char *name, struct slice text, struct err_detail *e);

#endif
