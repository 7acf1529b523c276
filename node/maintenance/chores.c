#include "node/maintenance/chores.h"

#include "base/clock.h"
#include "base/log.h"
#include "node/delivery/answers.h"
#include "node/runtime/waiter.h"
#include "store/command.pb-c.h"

enum {
    LOOK_MS = 400,
    EARLY_MS = 1000,
    SAID_MS = 60 * 1000,
    FLUSH_MS = 2000,
    COMMAND_BYTES = 16 + ANSWERS_TOLD_MAX * (WRITE_RECEIPT + 2)
};

struct chores {
    struct services *services;
    struct loop *loop;
    uv_timer_t timer;
    struct propose propose;
    uint8_t command[COMMAND_BYTES];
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

static bool more_left(const struct propose *p)
{
    struct slice packed = bytes_slice(p->result);
    Merlion__Result *r = merlion__result__unpack(NULL, packed.n, packed.p);
    bool more = r && r->id;
    if (r && r->renamed)
        log_event(LOG_INFO, "domain rename complete");
    if (r)
        merlion__result__free_unpacked(r, NULL);
    return more;
}

static void step_done(struct task *t)
{
    struct chores *c = container_of(t, struct chores, propose.task);
    int64_t took = clock_steady_ms() - c->begun_ms;
    bool more = c->propose.status == 0 && (more_left(&c->propose) || c->told_n == ANSWERS_TOLD_MAX);
    int64_t rest = more ? took : LOOK_MS;
    if (c->propose.status)
        answers_put_back(c->services->answers, c->told, c->told_n, clock_steady_ms());
    bytes_unref(&c->propose.result);
    c->busy = false;
    if (c->stopped)
        chores_free_when_done(c);
    else
        uv_timer_start(&c->timer, look, (uint64_t)rest, 0);
}

static struct slice pack(Merlion__Command command, uint8_t receipts[][WRITE_RECEIPT], unsigned n,
                         uint8_t out[COMMAND_BYTES])
{
    ProtobufCBinaryData told[ANSWERS_TOLD_MAX];
    for (unsigned i = 0; i < n; i++)
        told[i] = (ProtobufCBinaryData){WRITE_RECEIPT, receipts[i]};
    command.told = told;
    command.n_told = n;
    return slice_make(out, merlion__command__pack(&command, out));
}

static void propose(struct chores *c, const Merlion__Command *command)
{
    c->propose = (struct propose){
        .task.run = step_done, .home = &c->loop->queue, .command = pack(*command, c->told, c->told_n, c->command)};
    c->busy = true;
    c->begun_ms = clock_steady_ms();
    replication_propose(c->services->replication, &c->propose);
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
    *early_r = may && store_has_chores(v, true);
    store_view_close(&v);
    return any || *early_r;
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
        propose(c, &command);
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

struct flush {
    struct propose propose;
    struct waiter waiter;
};

static void flush_done(struct task *t)
{
    container_of(t, struct flush, propose.task)->waiter.away--;
}

/* At shutdown, reports the remaining acknowledged deliveries, so that no identical message is taken for their retry. Blocks
 * for FLUSH_MS at most. */
static void answers_flush(struct services *s)
{
    uint8_t receipts[ANSWERS_TOLD_MAX][WRITE_RECEIPT], packed[COMMAND_BYTES];
    Merlion__Command command = MERLION__COMMAND__INIT;
    Merlion__Told told = MERLION__TOLD__INIT;
    struct flush f = {0};
    int64_t deadline_ms = clock_steady_ms() + FLUSH_MS;
    unsigned n;
    command.op_case = MERLION__COMMAND__OP_TOLD_ONLY;
    command.told_only = &told;
    waiter_init(&f.waiter);
    while (f.propose.status == 0 && (n = answers_take(s->answers, INT64_MAX, receipts, ANSWERS_TOLD_MAX)) > 0) {
        f.propose = (struct propose){.task.run = flush_done,
                                     .home = &f.waiter.home,
                                     .command = pack(command, receipts, n, packed),
                                     .deadline_ms = deadline_ms};
        f.waiter.away++;
        replication_propose(s->replication, &f.propose);
        waiter_wait(&f.waiter);
        bytes_unref(&f.propose.result);
    }
    waiter_close(&f.waiter);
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
