/* Outages of what outbound mail depends on: smarthosts, old servers, and port 25. A failed delivery only raises a suspicion.
 * Connection tests (route_check.h) confirm it, and go on until one passes, so the end of an outage needs no mail.
 * Deferrals and rejections (rejections.h) of all mail cannot be tested, and end with a delivery.
 * The queue's thread, except where noted. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_OUTAGES_H
#define NODE_OUTBOUND_QUEUE_DELIVER_OUTAGES_H

#include "node/transport/outbound/queue/deliver/target.h"

#include <jansson.h>

struct deliveries;
struct outages;

struct outages *outages_new(struct deliveries *all);
void outages_clear(struct outages *o); /* also cancels the tests: call it before the loop ends */
void outages_free(struct outages **o);

/* A delivery has a session that is ready for mail. */
void outages_connected(struct outages *o, const struct target *t);
/* A delivery got no such session with any host. */
void outages_unreachable(struct outages *o, const struct target *t);
/* The same for the verification of a recipient at an old server. */
void outages_callout_failed(struct outages *o, const struct old_server *server, const char *recipient);
/* Mail waits for a pool. If queue.pools defines it, the problem is reported by pool_watch.h instead. */
void outages_pool_unserved(struct outages *o, struct slice pool);
/* An attempt has its outcomes. */
void outages_settled(struct outages *o, const struct target *t);

void outages_tick(struct outages *o);                             /* about once a second, with no view open */
void outages_retest(struct outages *o);                           /* at the next tick */
void outages_problems(struct outages *o, struct conditions *out); /* any thread */
int64_t outages_last_delivery_ms(const struct outages *o);        /* steady clock; 0: none. Any thread */

#endif
