#include "node/operations/maintenance/email_indexes.h"

#include "base/clock.h"
#include "node/core/runtime/proposal.h"
#include "node/core/runtime/waiter.h"
#include "node/core/settings/settings.h"
#include "store/email.h"

enum { ACCOUNTS_PER_RUN = 1000 };

/* Advances the cursor to just before an account that lacks its index, and returns that account; 0: none in this run. */
static uint64_t unindexed_find(struct store_view *v, uint64_t *cursor)
{
    for (unsigned n = 0; n < ACCOUNTS_PER_RUN; n++) {
        const uint64_t account = store_account_next(v, *cursor);
        if (account && store_email_ready(v, account) == ERR_BUSY)
            return account;
        *cursor = account;
        if (!account)
            break;
    }
    return 0;
}

/* An account that refuses, as during a move, is left for the next pass. */
static int step_take(struct background_job *job, uint64_t account, bool *has_more_r)
{
    struct waiter w;
    struct proposal p;
    Merlion__Result *result;
    Merlion__EmailIndex index = MERLION__EMAIL_INDEX__INIT;
    Merlion__Command command = MERLION__COMMAND__INIT;
    index.account = account;
    command.op_case = MERLION__COMMAND__OP_EMAIL_INDEX;
    command.email_index = &index;
    waiter_init(&w);
    proposal_begin(&p, job->services->replication, &w, &command, 0);
    waiter_wait(&w);
    waiter_close(&w);
    const int rc = proposal_end(&p, &result);
    if (!result)
        return rc;
    *has_more_r = rc == 0 && result->next;
    merlion__result__free_unpacked(result, NULL);
    return 0;
}

int email_indexes_run(struct background_job *job)
{
    uint64_t *cursor = job->state;
    struct store_view *v;
    bool has_more = false;
    int rc = store_view_open(job->services->store, &v);
    if (rc)
        return rc;
    const uint64_t account = setting_equals(v, SETTING_QUORUM_LOSS_READ, "off") ? 0 : unindexed_find(v, cursor);
    store_view_close(&v);
    if (!account)
        return 0;
    const int64_t begun_ms = clock_steady_ms();
    rc = step_take(job, account, &has_more);
    if (rc)
        return rc;
    *cursor = has_more ? *cursor : account;
    job->rest_ms = 3 * (clock_steady_ms() - begun_ms); /* leaves most of the applier's time to clients */
    return 0;
}
