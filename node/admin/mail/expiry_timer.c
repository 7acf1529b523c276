#include "node/admin/mail/expiry_timer.h"

#include "store/attributes.h"

enum { RETRY_MS = 60 * 1000 };

static bool rules_may_exist(struct store *store)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(store, &v))
        return false;
    return store_attributes_in_use(v, OWNER_CLUSTER) || store_attributes_in_use(v, OWNER_DOMAIN) ||
           store_attributes_in_use(v, OWNER_ACCOUNT);
}

static int expiry_run(struct background_job *job)
{
    struct admin_scheduled *s = job->state;
    s->retry_ms = RETRY_MS;
    if (!rules_may_exist(job->services->store))
        return 0;
    /* The step keeps it out of the audit log, which is for what operators do. */
    return admin_scheduled_run(job, "an expiry rule", "expire run", json_pack("{s:s}", "step", "timer"));
}

const struct background_calls expiry_job = {.run = expiry_run, .stop = admin_scheduled_stop};
