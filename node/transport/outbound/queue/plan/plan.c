#include "node/transport/outbound/queue/plan/plan.h"

enum { LEASES_PER_SHARE = 4 }; /* legs leased to a destination, for each that may be delivered at once */

/* Leased to one destination: what is delivered at once, and what waits for a connection or whose outcome is on its way.
 */
static unsigned leases_share(const struct queue_plan *p)
{
    unsigned share = LEASES_PER_SHARE * queue_plan_share(p, false);
    return share < p->room.max / 3 ? share : p->room.max / 3;
}

void queue_plan_init(struct queue_plan *p, unsigned deliveries)
{
    *p = (struct queue_plan){.nodes = 1, .deliveries_max = deliveries};
    p->room.max = QUEUE_LEASES_PER_DELIVERY * p->deliveries_max;
    queue_settings_init(&p->settings);
    atomic_store(&p->lifetime_ms, p->settings.schedule.lifetime_ms);
    atomic_store(&p->room.share_max, leases_share(p));
}

void queue_plan_close(struct queue_plan *p)
{
    queue_settings_close(&p->settings);
}

static bool member_count(void *arg, const struct store_member *m)
{
    *(unsigned *)arg += m->invited_until_ms == 0;
    return true;
}

void queue_plan_refresh(struct queue_plan *p, struct store_view *v)
{
    unsigned nodes = 0;
    if (queue_settings_load(&p->settings, v)) {
        atomic_store(&p->lifetime_ms, p->settings.schedule.lifetime_ms);
        queue_room_open(&p->room);
    }
    store_member_each(v, member_count, &nodes);
    p->nodes = nodes ? nodes : 1;
    atomic_store(&p->room.share_max, leases_share(p));
}

unsigned queue_plan_share(const struct queue_plan *p, bool smarthost)
{
    return queue_share(smarthost ? 0 : p->settings.destination_max, p->nodes, p->deliveries_max);
}

unsigned queue_plan_leases(const struct queue_plan *p)
{
    return LEASES_PER_SHARE * p->settings.destination_max;
}
