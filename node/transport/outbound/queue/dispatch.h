/* What is leased to this node: each leg waits for its turn, is delivered, and ends when its outcome is committed.
 *
 *   dispatch_adopt ─► waiting (plan/turns.h) ─► delivery (deliver/delivery.h) ─► commit (commit.h) ─► gone
 *                        └──────────────── the node stops: given back untried ──────▲
 *
 * The queue's thread, but what is said to be for any thread. */
#ifndef NODE_OUTBOUND_QUEUE_DISPATCH_H
#define NODE_OUTBOUND_QUEUE_DISPATCH_H

#include "node/transport/outbound/queue/commit.h"
#include "node/transport/outbound/queue/deliver/delivery.h"
#include "node/transport/outbound/queue/plan/turns.h"

enum { DISPATCH_TABLE = 1024 };

struct dispatch {
    struct ground *ground;
    struct deliveries deliveries;
    struct turns turns;
    struct commits commits;
    struct list legs[DISPATCH_TABLE];
    bool running; /* inside of dispatch_run */
    /* Set by who leases: legs have ended, there may be room for others. */
    void (*room)(void *arg);
    void *arg;
};

struct dispatch_config {
    struct metrics *metrics;
    const char *resolvers, *ca_file; /* as in queue.h */
    bool dnssec;
};
int dispatch_open(struct dispatch *d, struct ground *g, const struct dispatch_config *c, struct err_detail *e);
void dispatch_close(struct dispatch *d); /* cuts all that is left, closes handles */
void dispatch_free(struct dispatch *d);  /* after the loop's end; after dispatch_open failed, too */

/* A leg that is leased to this node: takes it over unless it is known already. account: who sends it. has_room: it has a place in
 * ground->plan.room. body: its message if that is at hand, else NULL; a reference is taken. False: not ours (the caller
 * gives the room back). */
bool dispatch_adopt(struct dispatch *d, const struct store_queue_leg *l, uint64_t account, bool has_room,
                    struct bytes *body);
bool dispatch_knows(struct dispatch *d, uint64_t item, uint32_t leg);
void dispatch_run(struct dispatch *d); /* begins deliveries while there are slots */

void dispatch_tick(struct dispatch *d);
void dispatch_tick_slow(struct dispatch *d); /* about once a second */

/* The node stops (ground->draining). */
void dispatch_drain(struct dispatch *d);         /* what has not begun to send is given back */
void dispatch_cut(struct dispatch *d);           /* and so is all the rest */
bool dispatch_is_over(const struct dispatch *d); /* all legs have an outcome, and all outcomes are committed */

#endif
