/* Zone barriers that wait for the zone index (zone_rule.c). Core thread. */
#include "replication/zone_barrier.h"

#include "base/clock.h"
#include "replication/core/core.h"

uint64_t replication_zone_index(struct replication *r)
{
    uint64_t first = r ? atomic_load(&r->zone_rule.first_unconfirmed) : 0;
    return first ? first - 1 : UINT64_MAX;
}

static void barrier_end(struct zone_barrier *b, int status)
{
    list_remove(&b->item);
    b->status = status;
    task_post(b->home, &b->task);
}

/* store_position can be behind the views for a moment. */
static uint64_t visible_index(struct replication *r)
{
    AUTO_VIEW v = nullptr;
    if (store_view_open(r->store, &v) != 0)
        return raft_last_index(&r->raft);
    return store_view_index(v);
}

static void barrier_start(struct task *t)
{
    struct zone_barrier *b = container_of(t, struct zone_barrier, start);
    struct replication *r = b->r;
    list_append(&r->zone_rule.barriers, &b->item);
    if (r->life == CORE_CLOSING) {
        barrier_end(b, ERR_UNAVAILABLE);
        return;
    }
    if (b->index == 0)
        b->index = visible_index(r);
    if (b->deadline_ms == 0)
        b->deadline_ms = clock_steady_ms() + r->c.write_wait_ms;
}

void replication_zone_wait(struct replication *r, struct zone_barrier *b)
{
    b->r = r;
    b->start = (struct task){.run = barrier_start};
    task_post(&r->loop.queue, &b->start);
}

void zone_barriers_turn(struct replication *r)
{
    LIST_EACH_OF(struct zone_barrier, b, &r->zone_rule.barriers, item) {
        if (b->index <= replication_zone_index(r))
            barrier_end(b, 0);
        else if (r->zone_rule.away || b->deadline_ms <= clock_steady_ms())
            barrier_end(b, ERR_UNAVAILABLE);
    }
}

void zone_barriers_cancel(struct replication *r)
{
    LIST_EACH(it, tmp, &r->zone_rule.barriers)
        barrier_end(container_of(it, struct zone_barrier, item), ERR_UNAVAILABLE);
}
