#include "node/operations/maintenance/chores.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/transport/delivery/answers.h"
#include "node/core/runtime/proposal.h"
#include "node/core/runtime/waiter.h"
#include "store/email.h"

enum {
    EARLY_MS = 1000,
    SAID_MS = 60 * 1000,
    FLUSH_MS = 2000,
    STANDSTILL_MS = 10 * 1000, /* of the state time, while space is short */
};

/* The state of either job. */
struct chores {
    struct background_job *job;
    struct loop *loop;
    struct proposal proposal;
    unsigned told_n;
    uint8_t told[ANSWERS_TOLD_MAX][WRITE_RECEIPT];
    int64_t begun_ms;
    int64_t early_ms; /* when deleted mail went before its time */
};

static void step_done(struct proposal *p, int status, const Merlion__Result *result)
{
    struct chores *c = container_of(p, struct chores, proposal);
    if (result && (result->id || c->told_n == ANSWERS_TOLD_MAX)) /* there is more */
        c->job->rest_ms = clock_steady_ms() - c->begun_ms;
    if (result && result->renamed)
        log_event(LOG_INFO, "domain rename complete");
    if (p->propose.status && c->told_n)
        answers_put_back(c->job->services->answers, c->told, c->told_n, clock_steady_ms());
    c->told_n = 0;
    background_finish(c->job, status);
}

static void receipts_attach(Merlion__Command *command, uint8_t receipts[][WRITE_RECEIPT], unsigned n,
                            ProtobufCBinaryData told_r[ANSWERS_TOLD_MAX])
{
    for (unsigned i = 0; i < n; i++)
        told_r[i] = (ProtobufCBinaryData){WRITE_RECEIPT, receipts[i]};
    command->told = told_r;
    command->n_told = n;
}

static int propose(struct background_job *job, Merlion__Command command)
{
    struct chores *c = job->state;
    ProtobufCBinaryData fields[ANSWERS_TOLD_MAX];
    receipts_attach(&command, c->told, c->told_n, fields);
    c->job = job;
    c->begun_ms = clock_steady_ms();
    proposal_prepare(&c->proposal, &c->loop->queue, &command, 0, step_done);
    c->proposal.propose.early = true; /* a view that lags costs one idle step at most */
    replication_propose(job->services->replication, &c->proposal.propose);
    return BACKGROUND_PENDING;
}

/* Bodies are freed by the state time, which only commands advance, and full disks refuse most commands. */
static bool time_stands_still(struct services *s)
{
    struct store_position p;
    store_position(s->store, &p);
    return replication_trusted_ms(s->replication) - p.time_ms >= STANDSTILL_MS;
}

/* early_r: space is short. A step a second, as it takes the janitors some time to free what that gives back, and no more
 * should go than must. */
static bool any_left(struct background_job *job, bool *early_r)
{
    const struct chores *c = job->state;
    const struct replication_now now = job->now;
    struct services *s = job->services;
    struct store_view *v;
    *early_r = false;
    if (store_view_open(s->store, &v))
        return false;
    bool any = store_has_chores(v, false), may = now.space_near && clock_steady_ms() - c->early_ms >= EARLY_MS;
    /* The state time stands still in an idle cluster, and snoozed mail must not wait for it. */
    any = any || (now.clock_known && store_email_due(v, replication_trusted_ms(s->replication)));
    *early_r = may && store_has_chores(v, true);
    store_view_close(&v);
    return any || *early_r || (now.space_near && now.clock_known && time_stands_still(s));
}

static int upkeep_run(struct background_job *job)
{
    struct chores *c = job->state;
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__Upkeep upkeep = MERLION__UPKEEP__INIT;
    bool early;
    if (!any_left(job, &early))
        return 0;
    upkeep.early = early;
    if (early && (c->early_ms == 0 || clock_steady_ms() - c->early_ms > SAID_MS))
        log_event(LOG_WARN, "space is short: deleted mail goes before its time");
    c->early_ms = early ? clock_steady_ms() : c->early_ms;
    command.op_case = MERLION__COMMAND__OP_UPKEEP;
    command.upkeep = &upkeep;
    return propose(job, command);
}

static int receipts_run(struct background_job *job)
{
    struct chores *c = job->state;
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__Told told = MERLION__TOLD__INIT;
    c->told_n = answers_take(job->services->answers, clock_steady_ms(), c->told, ANSWERS_TOLD_MAX);
    command.op_case = MERLION__COMMAND__OP_TOLD_ONLY;
    command.told_only = &told;
    return c->told_n ? propose(job, command) : 0;
}

struct chores *chores_new(struct loop *loop)
{
    struct chores *c = mem_zalloc(sizeof *c);
    c->loop = loop;
    return c;
}

/* At shutdown, reports the remaining acknowledged deliveries, so that no identical message is taken for their retry. Blocks
 * for FLUSH_MS at most. */
static void answers_flush(struct services *s)
{
    uint8_t receipts[ANSWERS_TOLD_MAX][WRITE_RECEIPT];
    ProtobufCBinaryData fields[ANSWERS_TOLD_MAX];
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__Told told = MERLION__TOLD__INIT;
    struct proposal p = {0};
    struct waiter waiter;
    int64_t deadline_ms = clock_steady_ms() + FLUSH_MS;
    unsigned n;
    command.op_case = MERLION__COMMAND__OP_TOLD_ONLY;
    command.told_only = &told;
    waiter_init(&waiter);
    while (p.propose.status == 0 && (n = answers_take(s->answers, INT64_MAX, receipts, ANSWERS_TOLD_MAX)) > 0) {
        receipts_attach(&command, receipts, n, fields);
        proposal_begin(&p, s->replication, &waiter, &command, deadline_ms);
        waiter_wait(&waiter);
        proposal_end(&p, NULL);
    }
    waiter_close(&waiter);
}

static void receipts_stop(struct background_job *job)
{
    struct chores *c = job->state;
    if (c->told_n) /* the step under way may be canceled */
        answers_put_back(job->services->answers, c->told, c->told_n, clock_steady_ms());
    if (job->services->replication)
        answers_flush(job->services);
}

const struct background_calls chores_job = {.run = upkeep_run, .close = background_state_free};
const struct background_calls receipts_job = {
    .run = receipts_run, .stop = receipts_stop, .close = background_state_free};
