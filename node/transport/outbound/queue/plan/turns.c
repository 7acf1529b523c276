#include "node/transport/outbound/queue/plan/turns.h"

#include "base/hash.h"
#include "base/mem.h"

struct next_hop {
    struct list bucket;
    struct list order; /* in turns.order while something waits */
    struct list waiting;
    unsigned running, members, window;
    bool smarthost;
    char name[];
};

void turns_init(struct turns *t, const struct queue_plan *p)
{
    *t = (struct turns){.plan = p};
    list_init(&t->order);
    for (unsigned i = 0; i < TURNS_TABLE; i++)
        list_init(&t->hops[i]);
}

static struct next_hop *hop_get(struct turns *t, struct slice name, bool smarthost)
{
    struct list *bucket = &t->hops[checksum64(name) % TURNS_TABLE];
    LIST_EACH_OF(struct next_hop, h, bucket, bucket)
        if (h->smarthost == smarthost && slice_eq(slice_str(h->name), name))
            return h;
    struct next_hop *h = mem_zalloc(sizeof *h + name.n + 1);
    memcpy(h->name, name.p, name.n);
    h->smarthost = smarthost;
    h->window = TURNS_WINDOW_FIRST;
    list_init(&h->order);
    list_init(&h->waiting);
    list_append(bucket, &h->bucket);
    return h;
}

void turn_join(struct turns *t, struct turn *e, struct slice destination, unsigned sender)
{
    const struct route *r = route_find(t->plan->settings.routes, destination);
    struct next_hop *h = hop_get(t, r->host ? slice_str(r->host) : destination, r->host != NULL);
    *e = (struct turn){.turns = t, .hop = h, .sender = sender};
    h->members++;
    list_append(&h->waiting, &e->place);
    if (list_empty(&h->order))
        list_append(&t->order, &h->order);
}

/* The first one there whose sender has not his share. */
static struct turn *waiting_first(const struct turns *t, const struct next_hop *h)
{
    LIST_EACH_OF(struct turn, e, &h->waiting, place)
        if (queue_sender_share(t->senders[e->sender], t->running, t->plan->deliveries_max) > 0)
            return e;
    return NULL;
}

struct turn *turns_next(struct turns *t)
{
    if (t->running >= t->plan->deliveries_max)
        return NULL;
    LIST_EACH_OF(struct next_hop, h, &t->order, order) {
        if (!list_empty(&h->waiting) &&
            (h->running >= h->window || h->running >= queue_plan_share(t->plan, h->smarthost)))
            continue;
        struct turn *e = waiting_first(t, h);
        if (e || list_empty(&h->waiting))
            list_remove(&h->order);
        if (!e)
            continue;
        list_append(&t->order, &h->order); /* the others first, next time */
        list_remove(&e->place);
        e->has_slot = true;
        h->running++;
        t->running++;
        t->senders[e->sender]++;
        return e;
    }
    return NULL;
}

void turn_feedback(struct turn *e, bool went_well)
{
    struct next_hop *h = e->hop;
    /* A window that is not in use does not grow, or the next burst would find it wide open. */
    if (went_well && h->window < h->running + TURNS_WINDOW_FIRST &&
        h->window < queue_plan_share(e->turns->plan, h->smarthost))
        h->window++;
    else if (!went_well && h->window > TURNS_WINDOW_MIN)
        h->window--;
}

void turn_yield(struct turn *e)
{
    list_remove(&e->place);
    e->hop->running -= e->has_slot;
    e->turns->running -= e->has_slot;
    e->turns->senders[e->sender] -= e->has_slot;
    e->has_slot = false;
}

void turn_leave(struct turn *e)
{
    struct next_hop *h = e->hop;
    turn_yield(e);
    if (--h->members > 0)
        return;
    list_remove(&h->bucket);
    list_remove(&h->order);
    mem_free(h);
}
