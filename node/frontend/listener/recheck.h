/* Closes the sessions whose credential is no longer admitted (node/identity/auth/admission.h). */
#ifndef NODE_LISTENER_RECHECK_H
#define NODE_LISTENER_RECHECK_H

#include "node/frontend/listener/worker.h"
#include "node/core/runtime/services.h"

/* After a change of the replicated state that may have caused this, or when a credential has expired.
 * Each worker looks at its sessions, in short steps. Any
 * thread, while the workers run. */
void sessions_recheck(struct workers *w, const struct services *s);

#endif
