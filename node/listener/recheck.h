/* Closes the sessions whose protocol has been turned off for their user (node/auth/protocols.h), or whose user's domain
 * has been suspended. */
#ifndef NODE_LISTENER_RECHECK_H
#define NODE_LISTENER_RECHECK_H

#include "node/listener/worker.h"
#include "store/store.h"

/* After a change of the replicated state that may have turned one off. Each worker looks at its sessions, in short steps. Any
 * thread, while the workers run. */
void sessions_recheck(struct workers *w, struct store *store);

#endif
