/* What the runner goes by: the cluster's settings, how many nodes share the work, and what follows from both for this
 * node. One owner and its thread, but what is said to be for any thread. */
#ifndef NODE_OUTBOUND_QUEUE_PLAN_PLAN_H
#define NODE_OUTBOUND_QUEUE_PLAN_PLAN_H

#include "node/transport/outbound/queue/plan/room.h"
#include "node/transport/outbound/queue/plan/settings.h"

enum { QUEUE_LEASES_PER_DELIVERY = 3 };

struct queue_plan {
    struct queue_settings settings;
    unsigned nodes;              /* that share the work */
    unsigned deliveries_max;     /* at once on this node; does not change */
    struct queue_room room;      /* any thread */
    _Atomic int64_t lifetime_ms; /* the settings', for any thread */
};

void queue_plan_init(struct queue_plan *p, unsigned deliveries); /* 0: nothing is leased to this node */
void queue_plan_close(struct queue_plan *p);
/* Takes over settings and members as the view has them. What was found in p->settings.routes is void then. */
void queue_plan_refresh(struct queue_plan *p, struct store_view *v);

/* Deliveries at once from this node to one next hop. A smarthost is for many destinations and meant to take much: all
 * that one next hop may have here. */
unsigned queue_plan_share(const struct queue_plan *p, bool smarthost);
/* Legs leased at once to one destination over the whole cluster; 0: no limit. */
unsigned queue_plan_leases(const struct queue_plan *p);

#endif
