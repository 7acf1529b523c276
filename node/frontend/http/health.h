/* /healthz, /readyz, /readyz/read, /readyz/read-only, /balancer/aside, /metrics and /status.json. Main loop. */
#ifndef NODE_HTTP_HEALTH_H
#define NODE_HTTP_HEALTH_H

#include "node/frontend/http/http.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"
#include "replication/health.h"

enum { HEALTH_ROUTES = 7 };

struct health {
    struct http_route routes[HEALTH_ROUTES];
    struct metrics *metrics;
    struct services *services;
    const char *not_ready;      /* why writes fail; NULL: they succeed */
    const char *not_read_ready; /* the same of logins, reads and deletions */
    bool draining, clients;
    bool could_write, could_read;         /* if it were not for the next two, which the node sets before health_set: */
    const char *left_writes, *left_reads; /* why it leaves these to other nodes (readiness_why_not) */
    const char *upgrade_waits;            /* upgrade_gate.waits; may be NULL */
    bool stands_aside;                    /* ways_stands_aside */
    struct proxy_watch *proxy_watch;
    struct health_report *report;
    int64_t member_ms; /* steady: since when the node is a member; 0: it is none */
    bool had_leader;
    unsigned workers_hung; /* the node sets these two before health_set */
    bool all_workers_hung;
    struct replication_now now;
    struct replication_health replication;
    struct blob_stats blobs; /* these are measured for each output of /metrics */
    struct store_stats store;
    double oldest_write_s, scrub_age_s, clock_offset_s, clock_jump_s;
    uint64_t in_flight;
    bool has_chores, memory_full;
    struct buf text; /* of /metrics, as it was made last */
    int64_t paid_ms; /* steady: until then its making is paid for */
};

void health_init(struct health *h, struct metrics *m, struct services *s, bool clients);
void health_close(struct health *h);
/* What the node knows of itself, some times a second. */
void health_set(struct health *h, bool member, const struct replication_now *now, bool serving, bool draining);

#endif
