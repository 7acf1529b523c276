/* Reads one setting from a data directory without opening its metadata store. For commands beside the node. */
#ifndef STORE_PEEK_H
#define STORE_PEEK_H

#include "base/buf.h"
#include "base/err.h"

/* Appends the value to `out`. live: a node runs on the directory. Otherwise the caller holds its lock, and the store goes back
 * to its last checkpoint, as at a start. ERR_NOTFOUND: no such setting, or no store. */
int store_setting_peek(const char *dir, bool live, const char *name, struct buf *out);

#endif
