#include "node/transport/outbound/queue/void.h"

#include "base/clock.h"
#include "base/log.h"
#include "store/command_of.h"

enum {
    VOID_MAX = 1000, /* legs of one command */
    SWEEP_MS = 10000,
    ALL_MS = 15000, /* all leases are looked at this often */
    RETRY_MS = 200,
    SLACK_MS = 5000,    /* clocks differ: the holder stops well before its lease ends */
    STRANGER_MS = 2000, /* a removed member may not know it, and delivers until its touch is over */
};

/* ---- the command ---- */

static void voided(struct queue_command *c, int status, const Merlion__Result *r)
{
    struct voids *x = container_of(c, struct voids, command);
    if (status == 0 && r && r->id > 0)
        log_event(LOG_INFO, "leases voided", LOG_U("legs", r->id));
    /* Again soon when there may be more, or when it did not work. */
    x->next_ms = clock_steady_ms() + (status ? RETRY_MS : 0);
    if (status == 0)
        leases_look_soon(x->leases, 0);
}

/* node 0: of all that ran out. boot: earlier ones of that node; 0: all. */
static void void_send(struct voids *x, uint64_t node, uint64_t boot)
{
    Merlion__QueueVoid v = MERLION__QUEUE_VOID__INIT;
    v.node = node;
    v.boot = boot;
    v.max = VOID_MAX;
    Merlion__Command m = COMMAND_OF(QUEUE_VOID, queue_void, &v);
    log_event(LOG_INFO, "voiding leases", LOG_U("holder", node), LOG_U("before_boot", boot));
    queue_command_send(&x->command, x->ground, &m, voided);
}

/* ---- whose leases nobody works on ---- */

/* What is looked for among leases; the first one found ends the look. */
struct look {
    struct store_view *v;
    uint64_t boot; /* an earlier one */
    int64_t now_ms;
    bool found;
    uint64_t node; /* whose it is */
};

static bool earlier_boot(void *arg, uint64_t node, uint64_t boot, int64_t until_ms, uint64_t item, uint32_t leg)
{
    struct look *l = arg;
    (void)node;
    (void)until_ms;
    (void)item;
    (void)leg;
    l->found = boot < l->boot;
    return !l->found;
}

static bool run_out(void *arg, uint64_t node, uint64_t boot, int64_t until_ms, uint64_t item, uint32_t leg)
{
    struct look *l = arg;
    (void)node;
    (void)boot;
    (void)item;
    (void)leg;
    l->found = until_ms + SLACK_MS < l->now_ms;
    return !l->found;
}

/* A member that is no more, though it was not seen to die. */
static bool stranger(void *arg, uint64_t node, uint64_t boot, int64_t until_ms, uint64_t item, uint32_t leg)
{
    struct look *l = arg;
    struct store_member m;
    (void)boot;
    (void)until_ms;
    (void)item;
    (void)leg;
    l->found = store_member_get(l->v, node, &m) != 0;
    l->node = node;
    return !l->found;
}

static bool own_void(struct voids *x, struct store_view *v)
{
    uint64_t node = atomic_load(&x->ground->node);
    struct look l = {.boot = atomic_load(&x->ground->boot)};
    store_queue_lease_each(v, node, earlier_boot, &l);
    if (l.found)
        void_send(x, node, l.boot);
    return l.found;
}

/* Leader: of those that are known to be dead. */
static bool dead_void(struct voids *x, struct store_view *v, const struct replication_now *now)
{
    for (unsigned i = 0; i < now->dead_n; i++) {
        struct look l = {.boot = UINT64_MAX};
        store_queue_lease_each(v, now->dead[i], earlier_boot, &l);
        if (l.found) {
            void_send(x, now->dead[i], 0);
            return true;
        }
    }
    return false;
}

/* Leader: all leases, now and then. */
static void all_check(struct voids *x, struct store_view *v)
{
    struct look over = {.now_ms = ground_time_ms(x->ground)}, gone = {.v = v};
    store_queue_lease_each(v, 0, run_out, &over);
    if (over.found) {
        void_send(x, 0, 0);
        return;
    }
    store_queue_lease_each(v, 0, stranger, &gone);
    if (!gone.found)
        return;
    int64_t at = clock_steady_ms();
    if (gone.node != x->stranger)
        x->stranger_ms = at;
    x->stranger = gone.node;
    if (at - x->stranger_ms >= STRANGER_MS)
        void_send(x, gone.node, 0);
    else
        x->all_next_ms = x->stranger_ms + STRANGER_MS;
}

/* ---- leases of ours that nobody here knows of ---- */

struct sweep {
    struct voids *x;
    struct unknown_legs now;
};

static bool unknown(void *arg, uint64_t node, uint64_t boot, int64_t until_ms, uint64_t item, uint32_t leg)
{
    struct sweep *s = arg;
    (void)node;
    (void)until_ms;
    if (boot == atomic_load(&s->x->ground->boot) && !dispatch_knows(s->x->dispatch, item, leg)) {
        s->now.legs[s->now.n].item = item;
        s->now.legs[s->now.n++].leg = leg;
    }
    return s->now.n < VOIDS_UNKNOWN_MAX;
}

static bool was_unknown(const struct unknown_legs *before, uint64_t item, uint32_t leg)
{
    for (unsigned i = 0; i < before->n; i++)
        if (before->legs[i].item == item && before->legs[i].leg == leg)
            return true;
    return false;
}

/* Seen twice, a sweep apart: so it is not one that is just being taken over. */
static void sweep(struct voids *x, struct store_view *v)
{
    struct sweep s = {.x = x};
    store_queue_lease_each(v, atomic_load(&x->ground->node), unknown, &s);
    for (unsigned i = 0; i < s.now.n; i++) {
        struct store_queue_leg l;
        struct store_queue_item item;
        if (was_unknown(&x->unknown, s.now.legs[i].item, s.now.legs[i].leg) &&
            store_queue_leg(v, s.now.legs[i].item, s.now.legs[i].leg, &l) == 0 &&
            store_queue_item(v, s.now.legs[i].item, &item) == 0)
            dispatch_adopt(x->dispatch, &l, item.account, false, NULL);
    }
    x->unknown = s.now;
    dispatch_run(x->dispatch);
}

/* ---- when ---- */

void voids_tick(struct voids *x, const struct replication_now *now)
{
    AUTO_VIEW v = nullptr;
    int64_t at = clock_steady_ms();
    bool sweep_due = at >= x->sweep_next_ms && !x->ground->draining;
    bool look = !x->command.busy && at >= x->next_ms && (now->is_leader || !x->own_clear);
    if ((!look && !sweep_due) || store_view_open(x->ground->services->store, &v))
        return;
    if (look && !x->own_clear) {
        x->own_clear = !own_void(x, v);
    } else if (look && !dead_void(x, v, now) && at >= x->all_next_ms) {
        x->all_next_ms = at + ALL_MS;
        all_check(x, v);
    }
    if (sweep_due) {
        x->sweep_next_ms = at + SWEEP_MS;
        x->own_clear = false; /* an old command of an earlier boot may have come in late */
        sweep(x, v);
    }
}

void voids_open(struct voids *x, struct leases *l)
{
    *x = (struct voids){.ground = l->ground, .dispatch = l->dispatch, .leases = l};
}
