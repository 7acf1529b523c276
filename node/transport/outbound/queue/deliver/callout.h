/* Recipient verification at a domain's old server: an SMTP session that ends after RCPT. The queue's thread, except callouts_submit.
 *
 *   submit ─► addresses of the host ─► is the client that host? ─► cache ─► wait for a turn ─► probe ─► result, at home
 *                └───────────────────────────────── CALLOUT_MS at most ───────────────────────────┘
 *
 * Requests for one recipient share a probe: they wait for it, and then find its result in the cache. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_CALLOUT_H
#define NODE_OUTBOUND_QUEUE_DELIVER_CALLOUT_H

#include "io/dns.h"
#include "node/transport/outbound/queue/deliver/callout_cache.h"
#include "node/transport/outbound/queue/deliver/pool.h"
#include "node/transport/outbound/queue/plan/old_server.h"
#include "node/core/runtime/metrics.h"

#include <pthread.h>

enum {
    CALLOUT_MS = 20000,
    CALLOUT_CONNECT_MS = 8000,
    CALLOUT_PROBES_MAX = 32, /* at a time on one node, */
    CALLOUT_SERVER_PROBES_MAX = 4,
    CALLOUT_REQUESTS_MAX = 512, /* and with those that wait; more are deferred at once */
    CALLOUT_SERVER_REQUESTS_MAX = 128,
};

/* The caller's, with its texts, until task.run. */
struct callout {
    struct task task; /* runs at home, once */
    struct task_queue *home;
    struct old_server server;
    const char *recipient;
    const char *client, *helo; /* of mail that the old server may have returned; else NULL */
    enum callout_result result;
    struct list link; /* internal */
};

struct callouts {
    struct ground *ground;
    struct dns *dns;
    struct outages *outages;
    const struct pool *pool; /* for its TLS contexts */
    struct callout_cache cache;
    struct list probes; /* oldest first */
    unsigned probe_n;
    uv_timer_t timer;
    struct counter *results[CALLOUT_RESULTS], *connections;
    int64_t quiet_until_ms; /* steady: no further warning before */

    pthread_mutex_t lock; /* for the rest */
    struct list submitted;
    struct task wake;
    bool wake_posted, closed;
};

void callouts_open(struct callouts *all, struct ground *g, struct dns *dns, const struct pool *pool,
                   struct outages *outages, struct metrics *m);
/* Defers all requests, also later ones. Before the resolver is freed. */
void callouts_close(struct callouts *all);
void callouts_free(struct callouts *all); /* when nobody submits any more */
void callouts_submit(struct callouts *all, struct callout *c);

#endif
