#include "node/operations/maintenance/refresh.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/core/cluster/secrets.h"

/* Who had a node's disk or memory could listen in on clients by the secrets that the nodes share. */
static void secrets_renew(struct services *s)
{
    AUTO_VIEW v = nullptr;
    struct slice value;
    uint64_t since = 0;
    if (store_view_open(s->store, &v))
        return;
    if (store_setting_get(v, SLICE_LITERAL("member.renew"), &value) == 0 && slice_u64(value, INT64_MAX, &since) == 0)
        secrets_forget(s->secrets, clock_steady_ms() - (replication_time_ms(s->replication) - (int64_t)since));
}

static int refresh_run(struct background_job *job)
{
    int rc = replication_refresh(job->services->replication, &job->error);
    secrets_renew(job->services);
    if (rc)
        log_event(LOG_WARN, "the cluster has not taken this node's new address or certificate yet", LOG_E("error", rc),
                  LOG_S("why", job->error.text));
    return rc;
}

const struct background_calls refresh_job = {.run = refresh_run};
