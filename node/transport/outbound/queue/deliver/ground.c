#include "node/transport/outbound/queue/deliver/ground.h"

#include "base/clock.h"

static constexpr int64_t POOL_SERVED_MS = 5000;

int ground_open(struct ground *g, struct services *s, const char *hostname, unsigned deliveries, struct err_detail *e)
{
    *g = (struct ground){.services = s};
    int r = loop_init(&g->loop, "queue");
    if (r)
        return err_set(e, r, "event loop: %s", err_text(r));
    g->hostname = mem_strdup(hostname);
    queue_plan_init(&g->plan, deliveries);
    for (unsigned i = 0; i < QUEUE_ROOM_BUCKETS; i++) /* until the other nodes have been heard */
        atomic_store(&g->pool_served_ms[i], clock_steady_ms());
    return 0;
}

void ground_close(struct ground *g)
{
    loop_close(&g->loop);
    queue_plan_close(&g->plan);
    mem_free(g->hostname);
}

void ground_job_begin(struct ground *g)
{
    g->jobs++;
}

void ground_job_end(struct ground *g)
{
    ENSURE(g->jobs > 0);
    g->jobs--;
}

struct task_queue *ground_home(struct ground *g)
{
    return &g->loop.queue;
}

int64_t ground_clock_ms(const struct ground *g)
{
    return replication_trusted_ms(g->services->replication);
}

int64_t ground_time_ms(const struct ground *g)
{
    return replication_time_ms(g->services->replication);
}

void ground_pool_serve(struct ground *g, struct slice pool)
{
    atomic_store(&g->pool_served_ms[queue_room_place(pool)], clock_steady_ms());
}

bool ground_pool_is_served(const struct ground *g, struct slice pool)
{
    return clock_steady_ms() - atomic_load(&g->pool_served_ms[queue_room_place(pool)]) < POOL_SERVED_MS;
}

bool ground_holds(const struct ground *g, const struct store_queue_leg *l)
{
    return l->state == QUEUE_LEASED && l->holder == atomic_load(&g->node) && l->boot == atomic_load(&g->boot);
}
