/* Copies this node's audit notes into the replicated audit log, if it lacks them: those of events that have no command of their
 * own, of a time without quorum, and of earlier releases. It has a thread of its own, and keeps no state on disk: after a start it
 * compares all notes. */
#ifndef NODE_TRACE_AUDIT_UPLOAD_H
#define NODE_TRACE_AUDIT_UPLOAD_H

#include "node/core/runtime/services.h"

struct audit_upload;
/* On a member. Stop it before replication stops; NULL is fine. */
struct audit_upload *audit_upload_start(struct services *s);
void audit_upload_stop(struct audit_upload **u);

#endif
