#include "node/transport/outbound/queue/lease.h"

#include "base/clock.h"
#include "base/hash.h"
#include "base/log.h"
#include "node/transport/outbound/queue/affinity.h"
#include "node/transport/outbound/queue/deliver/caps.h"
#include "store/command_of.h"
#include "store/submission.h"

enum {
    WANTS_MAX = 256,       /* destinations of one command */
    LOOK_MAX = 4096,       /* destinations looked at, as some are at their limit */
    EMPTY_SPREAD_MS = 400, /* after an answer without grants: others were faster */
    ROOM_MIN_PART = 16,    /* not for less than that part of the room, while something is under way */
    LOOK_AGAIN_MS = 5000,
    LOOK_MORE_MS = 50,    /* a look that did not see all goes on, */
    LOOK_ROUND_MS = 1000, /* and one that did begins anew */
    AFFINITY_MS = 100,    /* after a look that left a leg to another node, whose lease wakes no one */
    SHARED_MS = 100,      /* after a look that left out who has his share: his are leased many at once */
    SHARED_COST = 4,      /* such a one takes as long as so many others */
};

struct lease_want {
    char *destination;
    unsigned place, taken; /* in plan.room */
    unsigned sender, sent; /* and there for who wrote the first one */
};

struct look {
    struct leases *leases;
    struct store_view *v;
    unsigned n, looked, cap;
    bool shared; /* somebody has his share */
    int64_t now_ms, next_ms;
    unsigned wanted[WANTS_MAX], given[WANTS_MAX];
};

static void wants_free(struct leases *x)
{
    for (unsigned i = 0; i < x->want_n; i++) {
        queue_room_give(&x->ground->plan.room, x->wants[i].place, x->wants[i].taken);
        queue_room_sender_give(&x->ground->plan.room, x->wants[i].sender, x->wants[i].sent);
        mem_free(x->wants[i].destination);
    }
    mem_free(PTR_TAKE(x->wants));
    x->want_n = 0;
}

static unsigned least(uint64_t a, uint64_t b)
{
    return (unsigned)(a < b ? a : b);
}

/* Unless who wrote the first one there has his share: others' mail must not wait behind his. */
static void want_add(struct look *l, struct slice destination, unsigned place, unsigned want)
{
    struct leases *x = l->leases;
    struct lease_want *w = &x->wants[l->n];
    struct store_queue_item i;
    w->sender = queue_room_sender(store_queue_first(l->v, destination, &i) ? 0 : i.account);
    w->sent = queue_room_sender_take(&x->ground->plan.room, w->sender, want);
    if (w->sent == 0) {
        l->shared = true;
        l->looked += SHARED_COST - 1;
        return;
    }
    w->destination = mem_strndup(destination);
    w->place = place;
    l->wanted[l->n++] = w->sent;
}

/* False: enough for this time. The next look goes on here: what is held, or at its limit, must not hide the rest. */
static bool looked(struct look *l, const struct store_queue_destination *d)
{
    if (++l->looked < LOOK_MAX)
        return true;
    l->leases->look_ms = d->first_due_ms;
    l->leases->look_name = mem_strndup(d->name);
    return false;
}

/* What may go out by then; where the sender decides from which address, that is seen when it does. */
static uint64_t uncapped(const struct look *l, const struct store_queue_destination *d, const struct route *r)
{
    struct ground *g = l->leases->ground;
    struct caps c;
    int64_t wait;
    caps_find(&c, g, r, route_by_sender(g->plan.settings.routes) ? NULL : r->source ? r->source : g->hostname, NULL);
    uint64_t left = caps_left(&c, g, &wait);
    if (left == 0)
        caps_hold(g, d->name, d->first_due_ms);
    return left;
}

/* How many of its legs this node may have now. */
static unsigned wanted_of(const struct look *l, const struct store_queue_destination *d, const struct route *r,
                          unsigned place)
{
    unsigned want = least(d->waiting, queue_room_left_at(&l->leases->ground->plan.room, place));
    if (!destination_is_delayed(d->name))
        want = least(want, uncapped(l, d, r));
    return l->cap ? least(want, d->leased < l->cap ? l->cap - d->leased : 0) : want;
}

static bool look_at(void *arg, const struct store_queue_destination *d)
{
    struct look *l = arg;
    struct leases *x = l->leases;
    if (d->first_due_ms > l->now_ms) {
        l->next_ms = d->first_due_ms < l->next_ms ? d->first_due_ms : l->next_ms;
        return false;
    }
    const struct route *route = route_find(x->ground->plan.settings.routes, d->name);
    if (route->hold && !destination_is_delayed(d->name))
        return looked(l, d);
    unsigned place = queue_room_place(d->name), want = wanted_of(l, d, route, place);
    const unsigned leasable = affinity_leasable(x->ground, l->v, d->name, l->now_ms, want);
    if (leasable > 0)
        want_add(l, d->name, place, leasable);
    else if (want > 0)
        l->next_ms = l->now_ms + AFFINITY_MS;
    return l->n < WANTS_MAX && looked(l, d);
}

/* From where the last look ended, or from the earliest. */
static void look_through(struct leases *x, struct look *l)
{
    char *from = PTR_TAKE(x->look_name);
    if (from)
        store_queue_due_from(l->v, x->look_ms, slice_str(from), INT64_MAX, look_at, l);
    else
        store_queue_due_each(l->v, INT64_MAX, look_at, l);
    if (from && !x->look_name && l->n == 0)
        l->next_ms = l->now_ms + LOOK_ROUND_MS; /* the end: from the beginning again */
    else if (x->look_name)
        l->next_ms = l->now_ms + LOOK_MORE_MS;
    mem_free(from);
}

/* Takes the room for what is wanted; returns how many legs. */
static unsigned room_take(struct leases *x, struct look *l)
{
    struct queue_room *room = &x->ground->plan.room;
    unsigned total = 0;
    queue_fair_share(l->wanted, l->given, l->n, queue_room_left(room));
    for (unsigned i = 0; i < l->n; i++) {
        struct lease_want *w = &x->wants[i];
        w->taken = queue_room_take(room, w->place, l->given[i]);
        total += w->taken;
    }
    return total;
}

/* ---- the command ---- */

/* The room of the want goes over to the dispatcher. */
static void grant_take(struct leases *x, struct store_view *v, const Merlion__QueueGrant *g)
{
    struct store_queue_leg l;
    struct store_queue_item item;
    if (store_queue_leg(v, g->item, g->leg, &l) || l.attempts != g->attempt || store_queue_item(v, g->item, &item))
        return;
    for (unsigned i = 0; i < x->want_n; i++) {
        struct lease_want *w = &x->wants[i];
        if (!slice_eq(slice_str(w->destination), l.destination))
            continue;
        if (dispatch_adopt(x->dispatch, &l, item.account, w->taken > 0, NULL) && w->taken > 0)
            w->taken--;
        return;
    }
}

static void answered(struct queue_command *c, int status, const Merlion__Result *r)
{
    struct leases *x = container_of(c, struct leases, command);
    struct store_view *v;
    size_t grants = r && status == 0 ? r->n_grants : 0;
    /* A command whose fate is unknown may have taken leases: the sweep finds them (void.c). */
    if (status)
        log_event(LOG_WARN, "nothing leased", LOG_E("code", status), LOG_S("why", r ? r->text : ""));
    if (grants > 0 && store_view_open(x->ground->services->store, &v) == 0) {
        for (size_t i = 0; i < grants; i++)
            grant_take(x, v, r->grants[i]);
        store_view_close(&v);
    }
    wants_free(x);
    if (grants == 0)
        x->not_before_ms = clock_steady_ms() + EMPTY_SPREAD_MS / 4;
    dispatch_run(x->dispatch);
    leases_look_soon(x, grants ? 0 : EMPTY_SPREAD_MS);
}

static void lease_send(struct leases *x)
{
    Merlion__QueueLease lease = MERLION__QUEUE_LEASE__INIT;
    Merlion__QueueHolder holder = queue_command_holder(x->ground);
    Merlion__QueueWant want[WANTS_MAX], *wants[WANTS_MAX];
    holder.until_ms = ground_time_ms(x->ground) + QUEUE_LEASE_MS;
    lease.holder = &holder;
    lease.destination_max = queue_plan_leases(&x->ground->plan);
    lease.wants = wants;
    for (unsigned i = 0; i < x->want_n; i++) {
        if (x->wants[i].taken == 0)
            continue;
        merlion__queue_want__init(&want[i]);
        want[i].destination = x->wants[i].destination;
        want[i].max = x->wants[i].taken;
        wants[lease.n_wants++] = &want[i];
    }
    Merlion__Command m = COMMAND_OF(QUEUE_LEASE, queue_lease, &lease);
    queue_command_send(&x->command, x->ground, &m, answered);
}

/* ---- when ---- */

/* Room of which most is in use is not leased into leg by leg. */
static bool room_is_worth_it(const struct queue_room *room)
{
    unsigned left = queue_room_left(room);
    return left > 0 && (left == room->max || left >= room->max / ROOM_MIN_PART);
}

static void look(struct leases *x)
{
    struct ground *g = x->ground;
    struct look l = {.leases = x, .now_ms = ground_time_ms(g), .next_ms = INT64_MAX};
    if (x->command.busy || g->draining || !atomic_load(&g->ready) || !room_is_worth_it(&g->plan.room))
        return;
    if (store_view_open(g->services->store, &l.v))
        return;
    queue_plan_refresh(&g->plan, l.v);
    x->wants = mem_zalloc(WANTS_MAX * sizeof x->wants[0]);
    l.cap = queue_plan_leases(&g->plan);
    look_through(x, &l);
    store_view_close(&l.v);
    x->want_n = l.n;
    if (l.shared)
        x->not_before_ms = clock_steady_ms() + SHARED_MS;
    x->next_due_ms = l.next_ms;
    if (room_take(x, &l) > 0)
        lease_send(x);
    else
        wants_free(x);
}

static void timer_arm(struct leases *x, int64_t ms);

static void lease_time(uv_timer_t *t)
{
    struct leases *x = t->data;
    x->armed = false;
    look(x);
    if (x->command.busy || x->armed || x->ground->draining)
        return;
    int64_t rest = x->next_due_ms - ground_time_ms(x->ground);
    timer_arm(x, rest < 1 ? LOOK_AGAIN_MS : rest < LOOK_AGAIN_MS ? rest : LOOK_AGAIN_MS);
    x->armed = false; /* a wake-up may be earlier than that */
}

static void timer_arm(struct leases *x, int64_t ms)
{
    x->armed = true;
    uv_timer_start(&x->timer, lease_time, (uint64_t)ms, 0);
}

void leases_look_soon(struct leases *x, unsigned spread_ms)
{
    uint32_t r;
    if (x->armed || x->command.busy || x->ground->draining || x->ground->stopped)
        return;
    random_bytes(&r, sizeof r);
    int64_t ms = spread_ms ? r % spread_ms : 0, wait = x->not_before_ms - clock_steady_ms();
    timer_arm(x, wait > ms ? wait : ms);
}

/* ---- life ---- */

static void room_came(void *arg)
{
    leases_look_soon(arg, 0);
}

void leases_open(struct leases *x, struct dispatch *d)
{
    *x = (struct leases){.ground = d->ground, .dispatch = d, .next_due_ms = INT64_MAX};
    d->room = room_came;
    d->arg = x;
    loop_timer_init(&d->ground->loop.uv, &x->timer, x);
}

void leases_close(struct leases *x)
{
    wants_free(x);
    mem_free(x->look_name);
    uv_close((uv_handle_t *)&x->timer, NULL);
}
