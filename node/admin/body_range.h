/* Blocking reads of message bodies for administrative operations. For threads of the low-priority pool. */
#ifndef NODE_ADMIN_BODY_RANGE_H
#define NODE_ADMIN_BODY_RANGE_H

#include "node/runtime/services.h"

/* Reads at least one and at most `count` bytes from `from` on, which is less than the body's size: from this node's blob log,
 * or else from a peer. Do not hold a view meanwhile. *bytes_r points into *owner_r, which the caller unrefs.
 * ERR_NOTFOUND: no reachable node has the body. Other errors are temporary. */
int body_range_read(struct services *s, const struct body_hash *hash, uint64_t from, size_t count,
                    struct bytes **owner_r, struct slice *bytes_r);

#endif
