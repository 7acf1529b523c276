#include "node/transport/outbound/queue/plan/room.h"

#include "base/hash.h"
#include "node/transport/outbound/queue/plan/policy.h"

unsigned queue_room_place(struct slice destination)
{
    return (unsigned)(checksum64(destination) % QUEUE_ROOM_BUCKETS);
}

/* Adds up to n below max; returns how many. */
static unsigned counter_take(_Atomic unsigned *c, unsigned n, unsigned max)
{
    unsigned now = atomic_load(c);
    for (;;) {
        unsigned take = now >= max ? 0 : max - now < n ? max - now : n;
        if (take == 0 || atomic_compare_exchange_weak(c, &now, now + take))
            return take;
    }
}

unsigned queue_room_take(struct queue_room *r, unsigned place, unsigned n)
{
    unsigned got = counter_take(&r->shares[place], n, atomic_load(&r->share_max));
    unsigned all = counter_take(&r->used, got, r->max);
    atomic_fetch_sub(&r->shares[place], got - all);
    return all;
}

void queue_room_take_one(struct queue_room *r, unsigned place)
{
    atomic_fetch_add(&r->used, 1);
    atomic_fetch_add(&r->shares[place], 1);
}

void queue_room_give(struct queue_room *r, unsigned place, unsigned n)
{
    atomic_fetch_sub(&r->shares[place], n);
    atomic_fetch_sub(&r->used, n);
}

void queue_room_open(struct queue_room *r)
{
    for (unsigned i = 0; i < QUEUE_ROOM_BUCKETS; i++)
        atomic_store(&r->held[i], false);
}

static unsigned left(unsigned used, unsigned max)
{
    return used >= max ? 0 : max - used;
}

unsigned queue_room_left(const struct queue_room *r)
{
    return left(atomic_load(&r->used), r->max);
}

unsigned queue_room_left_at(const struct queue_room *r, unsigned place)
{
    return left(atomic_load(&r->shares[place]), atomic_load(&r->share_max));
}

/* ---- senders ---- */

unsigned queue_room_sender(uint64_t account)
{
    return (unsigned)(account % QUEUE_ROOM_BUCKETS);
}

unsigned queue_room_sender_take(struct queue_room *r, unsigned sender, unsigned n)
{
    unsigned share = queue_sender_share(atomic_load(&r->senders[sender]), atomic_load(&r->sent), r->max);
    n = n < share ? n : share; /* threads that do this at once may take a few too many */
    atomic_fetch_add(&r->senders[sender], n);
    atomic_fetch_add(&r->sent, n);
    return n;
}

void queue_room_sender_take_one(struct queue_room *r, unsigned sender)
{
    atomic_fetch_add(&r->senders[sender], 1);
    atomic_fetch_add(&r->sent, 1);
}

void queue_room_sender_give(struct queue_room *r, unsigned sender, unsigned n)
{
    atomic_fetch_sub(&r->senders[sender], n);
    atomic_fetch_sub(&r->sent, n);
}
