#include "node/admin/accounts/leaver_timer.h"

#include "node/admin/common/leaver_record.h"
#include "store/user_addresses.h"

enum { ACCOUNTS_PER_TICK = 1000 }; /* a million accounts in 17 minutes */

struct search {
    struct store_view *view;
    int64_t now_ms;
    uint64_t last;
    unsigned seen;
    json_t *due; /* an address */
};

static bool account_see(void *arg, uint64_t account, struct slice stored)
{
    struct search *s = arg;
    struct store_account a;
    json_auto_t *record = stored.n ? leaver_record_get(s->view, account) : NULL;
    if (record && store_account_get(s->view, account, &a) == 0 &&
        leaver_duty(s->view, &a, record, s->now_ms) != LEAVER_NOTHING)
        s->due = admin_text(a.address);
    s->seen += record ? 10 : 1; /* parsing takes longer than a lookup */
    s->last = account;
    return !s->due && s->seen < ACCOUNTS_PER_TICK;
}

/* Continues after the account t->cursor. NULL: none in this part of the accounts. */
static json_t *due_find(struct admin_scheduled *t)
{
    struct search s = {.now_ms = replication_trusted_ms(t->host->services->replication)};
    if (store_view_open(t->host->services->store, &s.view))
        return NULL;
    store_user_attribute_each(s.view, SLICE_LITERAL(LEAVER_ATTRIBUTE), t->cursor, account_see, &s);
    store_view_close(&s.view);
    t->cursor = s.due || s.seen >= ACCOUNTS_PER_TICK ? s.last : 0;
    return s.due;
}

static int leavers_run(struct background_job *job)
{
    json_t *address = due_find(job->state);
    if (!address)
        return BACKGROUND_IDLE;
    return admin_scheduled_run(job, "the leaver schedule", "user leave",
                               json_pack("{s:o, s:s}", "address", address, "step", "timer"));
}

const struct background_calls leavers_job = {.run = leavers_run, .stop = admin_scheduled_stop};
