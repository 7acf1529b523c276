#include "node/transport/outbound/queue/dispatch.h"

struct leg {
    struct dispatch *dispatch;
    struct list bucket;
    uint64_t item;
    uint32_t leg, attempt;
    unsigned place, sender; /* in plan.room */
    struct turn turn;
    struct bytes *kept;        /* its message, until the delivery has it */
    struct delivery *delivery; /* NULL: it waits for its turn */
    struct commit commit;
    Merlion__QueueLegOutcome untried;
};

/* ---- life of a leg ---- */

static struct list *leg_bucket(struct dispatch *d, uint64_t item, uint32_t leg)
{
    return &d->legs[(item * 31 + leg) % DISPATCH_TABLE];
}

bool dispatch_knows(struct dispatch *d, uint64_t item, uint32_t leg)
{
    LIST_EACH_OF(struct leg, l, leg_bucket(d, item, leg), bucket)
        if (l->item == item && l->leg == leg)
            return true;
    return false;
}

static void leg_free(struct leg *l)
{
    struct dispatch *d = l->dispatch;
    list_remove(&l->bucket);
    turn_leave(&l->turn);
    queue_room_give(&d->ground->plan.room, l->place, 1);
    queue_room_sender_give(&d->ground->plan.room, l->sender, 1);
    queue_bodies_drop(&d->deliveries.bodies, &l->kept);
    delivery_free(&l->delivery);
    mem_free(l);
}

static void leg_untried(struct leg *l, int64_t wait_ms)
{
    struct dispatch *d = l->dispatch;
    merlion__queue_leg_outcome__init(&l->untried);
    l->untried.item = l->item;
    l->untried.leg = l->leg;
    l->untried.attempt = l->attempt;
    l->untried.next_ms = ground_time_ms(d->ground) + wait_ms;
    l->untried.untried = true;
    turn_yield(&l->turn);
    commit_add(&d->commits, &l->commit, &l->untried);
}

bool dispatch_adopt(struct dispatch *d, const struct store_queue_leg *from, uint64_t account, bool has_room,
                    struct bytes *body)
{
    if (!ground_holds(d->ground, from) || dispatch_knows(d, from->item, from->leg))
        return false;
    struct leg *l = mem_zalloc(sizeof *l);
    l->dispatch = d;
    l->item = from->item;
    l->leg = from->leg;
    l->attempt = from->attempts;
    l->place = queue_room_place(from->destination);
    l->sender = queue_room_sender(account);
    queue_room_sender_take_one(&d->ground->plan.room, l->sender);
    if (!has_room)
        queue_room_take_one(&d->ground->plan.room, l->place);
    l->kept = queue_bodies_keep(&d->deliveries.bodies, body);
    list_append(leg_bucket(d, l->item, l->leg), &l->bucket);
    turn_join(&d->turns, &l->turn, from->destination, l->sender);
    if (d->ground->draining)
        leg_untried(l, 0);
    return true;
}

/* ---- deliveries ---- */

void dispatch_run(struct dispatch *d)
{
    struct turn *t;
    if (d->running) /* a delivery that ends at once inside of its begin */
        return;
    d->running = true;
    while (!d->ground->draining && (t = turns_next(&d->turns))) {
        struct leg *l = container_of(t, struct leg, turn);
        l->delivery = delivery_new(&d->deliveries, l->item, l->leg, l->attempt, l->kept, l);
        l->kept = NULL;
        delivery_begin(l->delivery);
    }
    d->running = false;
}

static void delivery_yields(void *owner)
{
    struct leg *l = owner;
    turn_yield(&l->turn);
    dispatch_run(l->dispatch);
}

static void delivery_over(void *owner, Merlion__QueueLegOutcome *o)
{
    struct leg *l = owner;
    turn_feedback(&l->turn, !delivery_met_pushback(l->delivery));
    turn_yield(&l->turn);
    commit_add(&l->dispatch->commits, &l->commit, o);
    dispatch_run(l->dispatch);
}

static void delivery_untried(void *owner, int64_t wait_ms)
{
    struct leg *l = owner;
    leg_untried(l, wait_ms);
    dispatch_run(l->dispatch);
}

static void delivery_lost(void *owner)
{
    struct leg *l = owner;
    struct dispatch *d = l->dispatch;
    leg_free(l);
    dispatch_run(d);
}

static const struct delivery_events delivery_events = {delivery_yields, delivery_over, delivery_untried, delivery_lost};

/* ---- outcomes ---- */

static void committed(struct commit *c, uint64_t voters)
{
    struct leg *l = container_of(c, struct leg, commit);
    if (l->delivery)
        delivery_committed(l->delivery, voters);
    leg_free(l);
}

static void lost(struct commit *c)
{
    leg_free(container_of(c, struct leg, commit));
}

static bool late(struct commit *c)
{
    struct leg *l = container_of(c, struct leg, commit);
    return l->delivery && delivery_renew(l->delivery);
}

static void room(struct commits *all)
{
    struct dispatch *d = container_of(all, struct dispatch, commits);
    d->room(d->arg);
}

static const struct commit_events commit_events = {committed, lost, late, room};

/* ---- upkeep ---- */

void dispatch_tick(struct dispatch *d)
{
    deliveries_tick(&d->deliveries);
    dispatch_run(d);
}

void dispatch_tick_slow(struct dispatch *d)
{
    deliveries_tick_slow(&d->deliveries);
    commits_tick(&d->commits);
    for (unsigned i = 0; i < DISPATCH_TABLE; i++)
        LIST_EACH_OF(struct leg, l, &d->legs[i], bucket)
            if (l->delivery && delivery_cut_overdue(l->delivery))
                break; /* the list may be another now */
}

/* ---- the end ---- */

static void leg_cut(struct leg *l)
{
    if (l->delivery)
        delivery_cut(l->delivery);
    else if (!l->commit.outcome)
        leg_untried(l, 0);
}

void dispatch_drain(struct dispatch *d)
{
    for (unsigned i = 0; i < DISPATCH_TABLE; i++)
        LIST_EACH_OF(struct leg, l, &d->legs[i], bucket)
            if (!l->delivery || delivery_is_parked(l->delivery))
                leg_cut(l);
    pool_close(&d->deliveries.pool);
}

void dispatch_cut(struct dispatch *d)
{
    for (unsigned i = 0; i < DISPATCH_TABLE; i++)
        LIST_EACH(it, tmp, &d->legs[i])
            leg_cut(container_of(it, struct leg, bucket));
}

bool dispatch_is_over(const struct dispatch *d)
{
    for (unsigned i = 0; i < DISPATCH_TABLE; i++)
        LIST_EACH(it, tmp, &d->legs[i])
            if (!container_of(it, struct leg, bucket)->commit.outcome)
                return false;
    return !commits_pending(&d->commits);
}

/* ---- life ---- */

int dispatch_open(struct dispatch *d, struct ground *g, const struct dispatch_config *c, struct err_detail *e)
{
    const struct deliveries_config dc = {.events = &delivery_events,
                                         .metrics = c->metrics,
                                         .resolvers = c->resolvers,
                                         .ca_file = c->ca_file,
                                         .dnssec = c->dnssec};
    *d = (struct dispatch){.ground = g};
    for (unsigned i = 0; i < DISPATCH_TABLE; i++)
        list_init(&d->legs[i]);
    turns_init(&d->turns, &g->plan);
    commits_open(&d->commits, g, &commit_events);
    return deliveries_open(&d->deliveries, g, &dc, e);
}

void dispatch_close(struct dispatch *d)
{
    dispatch_cut(d);
    for (unsigned i = 0; i < DISPATCH_TABLE; i++)
        LIST_EACH(it, tmp, &d->legs[i])
            leg_free(container_of(it, struct leg, bucket));
    deliveries_close(&d->deliveries);
    commits_close(&d->commits);
}

void dispatch_free(struct dispatch *d)
{
    deliveries_free(&d->deliveries);
}
