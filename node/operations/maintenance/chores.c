#include "node/operations/maintenance/chores.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/transport/delivery/answers.h"
#include "node/core/runtime/proposal.h"
#include "node/core/runtime/waiter.h"
#include "store/email.h"

enum {
    LOOK_MS = 400,
    EARLY_MS = 1000,
    SAID_MS = 60 * 1000,
    FLUSH_MS = 2000,
    STANDSTILL_MS = 10 * 1000, /* of the state time, while space is short */
};

struct chores {
    struct services *services;
    struct loop *loop;
    uv_timer_t timer;
    struct proposal proposal;
    unsigned told_n;
    uint8_t told[ANSWERS_TOLD_MAX][WRITE_RECEIPT];
    int64_t begun_ms;
    int64_t early_ms; /* when deleted mail went before its time */
    bool busy, stopped, timer_closed;
};

static void chores_free_when_done(struct chores *c)
{
    if (!c->busy && c->timer_closed)
        mem_free(c);
}

static void timer_closed(uv_handle_t *h)
{
    struct chores *c = h->data;
    c->timer_closed = true;
    chores_free_when_done(c);
}

static void look(uv_timer_t *t);

static void step_done(struct proposal *p, int status, const Merlion__Result *result)
{
    struct chores *c = container_of(p, struct chores, proposal);
    int64_t took = clock_steady_ms() - c->begun_ms;
    bool more = result && (result->id || c->told_n == ANSWERS_TOLD_MAX);
    int64_t rest = more ? took : LOOK_MS;
    (void)status;
    if (result && result->renamed)
        log_event(LOG_INFO, "domain rename complete");
    if (p->propose.status)
        answers_put_back(c->services->answers, c->told, c->told_n, clock_steady_ms());
    c->busy = false;
    if (c->stopped)
        chores_free_when_done(c);
    else
        uv_timer_start(&c->timer, look, (uint64_t)rest, 0);
}

static void receipts_attach(Merlion__Command *command, uint8_t receipts[][WRITE_RECEIPT], unsigned n,
                            ProtobufCBinaryData told_r[ANSWERS_TOLD_MAX])
{
    for (unsigned i = 0; i < n; i++)
        told_r[i] = (ProtobufCBinaryData){WRITE_RECEIPT, receipts[i]};
    command->told = told_r;
    command->n_told = n;
}

static void propose(struct chores *c, Merlion__Command command)
{
    ProtobufCBinaryData fields[ANSWERS_TOLD_MAX];
    receipts_attach(&command, c->told, c->told_n, fields);
    c->busy = true;
    c->begun_ms = clock_steady_ms();
    proposal_prepare(&c->proposal, &c->loop->queue, &command, 0, step_done);
    c->proposal.propose.early = true; /* a view that lags costs one idle step at most */
    replication_propose(c->services->replication, &c->proposal.propose);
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
static bool any_left(struct chores *c, bool *early_r)
{
    struct services *s = c->services;
    struct replication_now now;
    struct store_view *v;
    *early_r = false;
    if (!s->replication || s->maintenance_off)
        return false;
    replication_now(s->replication, &now);
    if (!now.is_leader || store_view_open(s->store, &v))
        return false;
    bool any = store_has_chores(v, false), may = now.space_near && clock_steady_ms() - c->early_ms >= EARLY_MS;
    /* The state time stands still in an idle cluster, and snoozed mail must not wait for it. */
    any = any || (now.clock_known && store_email_due(v, replication_trusted_ms(s->replication)));
    *early_r = may && store_has_chores(v, true);
    store_view_close(&v);
    return any || *early_r || (now.space_near && now.clock_known && time_stands_still(s));
}

static void look(uv_timer_t *t)
{
    struct chores *c = t->data;
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__Upkeep upkeep = MERLION__UPKEEP__INIT;
    Merlion__Told told = MERLION__TOLD__INIT;
    bool early, any = any_left(c, &early);
    upkeep.early = early;
    if (early && (c->early_ms == 0 || clock_steady_ms() - c->early_ms > SAID_MS))
        log_event(LOG_WARN, "space is short: deleted mail goes before its time");
    c->early_ms = early ? clock_steady_ms() : c->early_ms;
    c->told_n =
        c->services->replication ? answers_take(c->services->answers, clock_steady_ms(), c->told, ANSWERS_TOLD_MAX) : 0;
    command.op_case = any ? MERLION__COMMAND__OP_UPKEEP : MERLION__COMMAND__OP_TOLD_ONLY;
    if (any)
        command.upkeep = &upkeep;
    else
        command.told_only = &told;
    if (any || c->told_n)
        propose(c, command);
    else
        loop_timer_beat(&c->timer, look, LOOK_MS);
}

struct chores *chores_start(struct services *s, struct loop *loop)
{
    struct chores *c = mem_zalloc(sizeof *c);
    c->services = s;
    c->loop = loop;
    uv_timer_init(&loop->uv, &c->timer);
    c->timer.data = c;
    uv_timer_start(&c->timer, look, LOOK_MS, 0);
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

void chores_stop(struct chores **cp)
{
    struct chores *c = *cp;
    *cp = NULL;
    if (!c)
        return;
    c->stopped = true;
    if (c->busy) /* the step under way may be canceled */
        answers_put_back(c->services->answers, c->told, c->told_n, clock_steady_ms());
    if (c->services->replication)
        answers_flush(c->services);
    uv_close((uv_handle_t *)&c->timer, timer_closed);
}
