/* One leg on its way: from its turn to the verdict.
 *
 *   begin ─► TARGET ⇄ CONNECTING ─► BODY ─► SENDING ⇄ CONFIRM ─► (notice) ─► over
 *     └─ lost           └─ untried: the node stops, or had no touch with the cluster before the final dot
 *
 * What it does with: attempt.h has the facts, target.h says where to, pool.h has the connections, body.h the message,
 * rcpt_batch.h the recipients of each transaction, backoff.h and touch.h say whether it may, verdict.h what came of it,
 * notice.h tells the sender. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_DELIVERY_H
#define NODE_OUTBOUND_QUEUE_DELIVER_DELIVERY_H

#include "io/dns.h"
#include "node/transport/outbound/queue/deliver/backoff.h"
#include "node/transport/outbound/queue/deliver/body.h"
#include "node/transport/outbound/queue/deliver/metrics.h"
#include "node/transport/outbound/queue/deliver/policies.h"
#include "node/transport/outbound/queue/deliver/pool.h"
#include "node/transport/outbound/queue/deliver/senders.h"
#include "node/transport/outbound/queue/deliver/tally.h"
#include "node/transport/outbound/queue/deliver/tokens.h"
#include "node/transport/outbound/queue/deliver/touch.h"
#include "store/command.pb-c.h"

struct delivery;

/* Set by who gives the turns. Events may come from inside of calls; a delivery is not touched after them, so it may be
 * freed. `owner` as in delivery_new. */
struct delivery_events {
    void (*yields)(void *owner); /* it holds up no others now: it waits for what they have, or for its notice alone */
    /* One of these three is the last. */
    void (*over)(void *owner, Merlion__QueueLegOutcome *o); /* to be committed; o lives until delivery_free */
    void (*untried)(void *owner, int64_t wait_ms); /* nothing came of it: the lease is to be given back, for so long */
    void (*lost)(void *owner);                     /* the lease is not ours any more */
};

/* What they share. */
struct deliveries {
    struct ground *ground;
    const struct delivery_events *events;
    struct dns *dns;
    struct policies policies;
    struct tally tally;
    struct tokens tokens;
    struct pool pool;
    struct backoffs backoffs;
    struct senders senders;
    struct outages *outages;
    struct queue_bodies bodies;
    struct touch touch;
    struct queue_metrics *metrics;
    struct keyring *keys;
    struct list confirming; /* wait for touch */
    struct list direct;     /* direct.h, oldest first */
    bool capped;            /* somewhere there is no room for leases, as no more may go out (caps.h) */
    int64_t opened_ms;      /* steady: when that was last undone */
};
struct deliveries_config {
    const struct delivery_events *events;
    struct metrics *metrics;
    const char *resolvers, *ca_file; /* as in queue.h */
    bool dnssec;
};
int deliveries_open(struct deliveries *all, struct ground *g, const struct deliveries_config *c, struct err_detail *e);
void deliveries_close(struct deliveries *all);     /* ends what the loop waits for; when all are freed */
void deliveries_free(struct deliveries *all);      /* after the loop's end; after deliveries_open failed, too */
void deliveries_tick(struct deliveries *all);      /* those that wait for touch */
void deliveries_tick_slow(struct deliveries *all); /* about once a second: refreshes the plan, too */
void deliveries_flush(struct deliveries *all);     /* forgets what it knows of hosts, and of DNS */

/* kept: its message from queue_bodies_keep, taken over, or NULL. */
struct delivery *delivery_new(struct deliveries *all, uint64_t item, uint32_t leg, uint32_t attempt, struct bytes *kept,
                              void *owner);
void delivery_free(struct delivery **d);              /* NULL is fine */
void delivery_begin(struct delivery *d);              /* once */
bool delivery_is_parked(const struct delivery *d);    /* waits for a connection that others have */
bool delivery_met_pushback(const struct delivery *d); /* no host gave it a session, or one asked for less mail */
void delivery_cut(struct delivery *d);                /* the node stops: ends it soon */
bool delivery_cut_overdue(struct delivery *d);        /* true: it took too long, and is cut */
/* Instead of delivery_begin, for direct.h. `ended` replaces the events; its outcome is NULL if the delivery was cut. */
typedef void delivery_direct_ended(void *owner, const struct smtp_outcome *o);
void delivery_begin_direct(struct delivery *d, struct slice recipient, delivery_direct_ended *ended);
/* Its outcome was refused as too late. True: it makes another, and is `over` once more. */
bool delivery_renew(struct delivery *d);
/* Its outcome is committed, and these vote by now (propose.voters). */
void delivery_committed(struct delivery *d, uint64_t voters);

#endif
