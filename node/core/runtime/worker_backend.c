#include "node/core/runtime/worker_backend.h"

#include "base/clock.h"

int64_t backend_deadline(const struct worker_backend *w)
{
    return clock_steady_ms() + w->services->write_wait_ms;
}

void backend_job_init(struct compute_job *job, struct worker_backend *w, const struct backend_op *op)
{
    job->home = home_of(w);
    job->account = op->client->account;
    job->gone = &op->client->gone;
}
