/* Copies this node's audit notes into the replicated audit log, if it lacks them: those of events that have no command of their
 * own, of a time without quorum, and of earlier releases. It is a background job, and keeps no state on disk: after a start it
 * compares all notes. */
#ifndef NODE_TRACE_AUDIT_UPLOAD_H
#define NODE_TRACE_AUDIT_UPLOAD_H

#include "node/core/background/job.h"

struct audit_upload;
struct audit_upload *audit_upload_new(void);
extern const struct background_calls audit_upload_job;

#endif
