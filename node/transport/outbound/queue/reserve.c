#include "node/transport/outbound/queue/reserve.h"

#include "base/clock.h"

enum { UNSEEN_RETRY_MS = 2, UNSEEN_MAX_MS = 30000 };

struct reservation {
    struct queue_reservation public;
    uint64_t account;
    unsigned n, sent;  /* sent: of its sender */
    unsigned places[]; /* in plan.room */
};

struct leased_item {
    struct task task;
    struct list link;
    struct reserve *reserve;
    struct reservation *reservation;
    uint64_t item, index;
    int64_t since_ms;
    struct bytes *body; /* kept; NULL: is read when it is wanted */
};

/* ---- any thread ---- */

static void reservation_free(struct reserve *r, struct reservation **rp)
{
    for (unsigned i = 0; i < (*rp)->n; i++)
        queue_room_give(&r->ground->plan.room, (*rp)->places[i], 1);
    queue_room_sender_give(&r->ground->plan.room, queue_room_sender((*rp)->account), (*rp)->sent);
    mem_free(PTR_TAKE(*rp));
}

struct queue_reservation *reserve_take(struct reserve *r, uint64_t account, const struct slice *destinations,
                                       unsigned n)
{
    struct ground *g = r->ground;
    struct queue_room *room = &g->plan.room;
    if (n == 0 || n > room->max / 2 || !atomic_load(&g->ready))
        return NULL;
    struct reservation *taken = mem_alloc(sizeof *taken + n * sizeof taken->places[0]);
    taken->public = (struct queue_reservation){
        .node = atomic_load(&g->node), .boot = atomic_load(&g->boot), .until_ms = ground_time_ms(g) + QUEUE_LEASE_MS};
    taken->account = account;
    taken->n = 0;
    taken->sent = queue_room_sender_take(room, queue_room_sender(account), n);
    if (taken->sent < n) {
        reservation_free(r, &taken);
        return NULL;
    }
    for (; taken->n < n; taken->n++) {
        unsigned place = taken->places[taken->n] = queue_room_place(destinations[taken->n]);
        if (atomic_load(&room->held[place]) || queue_room_take(room, place, 1) == 0) {
            reservation_free(r, &taken);
            return NULL;
        }
    }
    return &taken->public;
}

void reserve_give(struct reserve *r, struct queue_reservation **rp)
{
    struct reservation *taken = container_of(*rp, struct reservation, public);
    *rp = NULL;
    reservation_free(r, &taken);
}

static void leased(struct task *t);

void reserve_leased(struct reserve *r, struct queue_reservation **rp, uint64_t item, uint64_t index, struct bytes *body)
{
    struct leased_item *l = mem_zalloc(sizeof *l);
    l->task.run = leased;
    l->reserve = r;
    l->reservation = container_of(*rp, struct reservation, public);
    *rp = NULL;
    l->item = item;
    l->index = index;
    l->since_ms = clock_steady_ms();
    l->body = queue_bodies_keep(r->bodies, body);
    list_init(&l->link);
    task_post(ground_home(r->ground), &l->task);
}

/* ---- the queue's thread ---- */

static void leased_free(struct leased_item *l)
{
    list_remove(&l->link);
    reservation_free(l->reserve, &l->reservation); /* what was not needed */
    queue_bodies_drop(l->reserve->bodies, &l->body);
    mem_free(l);
}

/* What becomes of a lease that comes too late is decided when the node is gone, or back. */
static void leased(struct task *t)
{
    struct leased_item *l = container_of(t, struct leased_item, task);
    if (l->reserve->ground->stopped) {
        leased_free(l);
        return;
    }
    list_append(&l->reserve->unseen, &l->link);
    reserve_tick(l->reserve);
}

/* The reservation's room goes over to the dispatcher, leg by leg. */
static bool leg_take(void *arg, const struct store_queue_leg *leg)
{
    struct leased_item *l = arg;
    struct reservation *r = l->reservation;
    unsigned place = queue_room_place(leg->destination);
    for (unsigned i = 0; i < r->n; i++)
        if (r->places[i] == place) {
            if (dispatch_adopt(l->reserve->dispatch, leg, r->account, true, l->body))
                r->places[i] = r->places[--r->n];
            break;
        }
    return true;
}

static void retry(uv_timer_t *t)
{
    reserve_tick(t->data);
}

/* Those that the view shows; the others wait on. */
static void items_take(struct reserve *r, struct store_view *v)
{
    int64_t now = clock_steady_ms();
    LIST_EACH_OF(struct leased_item, l, &r->unseen, link) {
        if (store_view_index(v) < l->index && now - l->since_ms <= UNSEEN_MAX_MS)
            continue;
        store_queue_leg_each(v, l->item, leg_take, l);
        leased_free(l);
    }
}

/* Workers are told when an item is applied, a moment before views show it. */
void reserve_tick(struct reserve *r)
{
    struct store_view *v;
    if (list_empty(&r->unseen))
        return;
    if (store_view_open(r->ground->services->store, &v) == 0) {
        items_take(r, v);
        store_view_close(&v);
        dispatch_run(r->dispatch);
    }
    if (!list_empty(&r->unseen))
        uv_timer_start(&r->retry, retry, UNSEEN_RETRY_MS, 0);
}

bool reserve_is_over(const struct reserve *r)
{
    return list_empty(&r->unseen);
}

/* ---- life ---- */

void reserve_open(struct reserve *r, struct dispatch *d)
{
    *r = (struct reserve){.ground = d->ground, .dispatch = d, .bodies = &d->deliveries.bodies};
    list_init(&r->unseen);
    loop_timer_init(&d->ground->loop.uv, &r->retry, r);
}

void reserve_close(struct reserve *r)
{
    LIST_EACH(it, tmp, &r->unseen)
        leased_free(container_of(it, struct leased_item, link));
    uv_close((uv_handle_t *)&r->retry, NULL);
}
