/* Blobs inside a winmail.dat or an opaque S/MIME signature. A parser process unwraps them, and the node caches the result. */
#ifndef NODE_JMAP_UNWRAP_H
#define NODE_JMAP_UNWRAP_H

#include "node/frontend/jmap/blob.h"

/* Any thread. */
struct jmap_unwrapper *jmap_unwrapper_new(void);
void jmap_unwrapper_free(struct jmap_unwrapper **unwrapper);

/* jmap_blob_read for an id with a wrapper, on the request's coroutine. ERR_NOTFOUND also if the wrapper is malformed. */
int jmap_unwrapped_read(struct jmap_call *c, const struct jmap_blob *blob, bool (*take)(void *arg, struct slice piece),
                        void *arg);

#endif
