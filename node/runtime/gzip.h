/* The gzip format (RFC 1952), for data that is in memory. Any thread. */
#ifndef NODE_RUNTIME_GZIP_H
#define NODE_RUNTIME_GZIP_H

#include "base/buf.h"

/* Appends the compressed form of less than 4 GiB. */
void gzip_compress(struct slice in, struct buf *out);

#endif
