/* A background job that runs an administrative operation. Main loop. */
#ifndef NODE_ADMIN_COMMON_SCHEDULED_H
#define NODE_ADMIN_COMMON_SCHEDULED_H

#include "node/admin/transport.h"
#include "node/core/background/job.h"

/* The job's state. Only `host` is set at first. */
struct admin_scheduled {
    const struct admin_host *host;
    struct admin_client client;
    struct background_job *job;
    int64_t retry_ms; /* the rest after a failure; 0: as usual */
    uint64_t cursor;  /* for the job's own use */
};

/* Runs the operation in the name of `actor`, and ends the job's run with its result. Takes the reference to args. */
int admin_scheduled_run(struct background_job *job, const char *actor, const char *verb, json_t *args);
/* The job's `stop`. An operation under way ends at its next step. */
void admin_scheduled_stop(struct background_job *job);

#endif
