/* protocol/backend.h over the real thing: views on the store, bodies from the blob log or a peer, writes through
 * replication. One backend a worker; what they share is `struct services`. */
#ifndef NODE_BACKEND_H
#define NODE_BACKEND_H

#include "io/loop.h"
#include "node/core/runtime/services.h"
#include "protocol/backend.h"

/* The backend of one worker, to be used on its loop only. Registers itself in services. Main thread. */
struct backend *backend_new(struct services *s, struct loop *loop);
/* After all sessions of the worker are gone and its loop has ended. */
void backend_free(struct backend **b);

#endif
