/* The gzip format (RFC 1952). Any thread. */
#ifndef NODE_RUNTIME_GZIP_H
#define NODE_RUNTIME_GZIP_H

#include "base/buf.h"

/* Appends the compressed form of less than 4 GiB. */
void gzip_compress(struct slice in, struct buf *out);

/* The same in pieces, and for speed instead of size. One thread at a time. */
struct gzip_stream *gzip_stream_new(void);
void gzip_stream_write(struct gzip_stream *s, struct slice in, bool is_last, struct buf *out);
void gzip_stream_free(struct gzip_stream **s); /* *s may be NULL */

#endif
