/* What a member reports about the load balancers (PART_WAYS), as JSON. Unknown members are ignored. Main thread.
 *
 *   {name, zone, listening,
 *    proxied,   a listener expects the PROXY protocol (since 0.9.0)
 *    probes,    its probe comes from another machine than the load balancer's
 *    settled,   it has run for long enough to have seen every load balancer's health checks
 *    ports:     {PORT: {service, address, ready}}, of its listeners that expect the PROXY protocol
 *    checkers:  {ADDRESS: {fresh, steady, frequent, untrusted: {PORT: true}}}, which request its health checks
 *    outside:   {NAME: when}, the cluster's time at which it last reached each thing there, unless it has failed since
 *    cut_off,   the NAME that it lacks while another node has it, or ""
 *    knocks:    knocks_results
 *    balancer:  {group, keepalived, aside, local_rejected, sources: {ADDRESS: true},
 *                addresses: {SHARED: {holds, unusable, own, failed: {PORT: true}}}}, if it runs one
 *    id, silent}   set by the receiver: the member, and whether its report is old
 *
 * `failed` are the ports that did not work when it last had the address, or should have taken it, although they answer at its own. */
#ifndef NODE_BALANCERS_REPORT_H
#define NODE_BALANCERS_REPORT_H

#include "node/core/runtime/reach.h"
#include "node/operations/balancers/ways.h"
#include "replication/report.h"

#include <uv.h>

/* The load balancer on this node's machine. */
struct local_balancer {
    char text[2048];    /* its state file; empty unless the service runs */
    uint64_t checksum;  /* of the last complete file */
    int64_t changed_ms; /* steady, as the next */
    int64_t sound_ms;   /* when keepalived last worked, or had a reason not to */
    uint64_t instance;
    json_t *failed; /* {SHARED: {PORT: true}}, as above */
    bool stands_aside;
};

struct way_reports {
    struct services *services;
    const struct config *config;
    struct proxy_watch *watch;
    struct local_balancer *local;
    struct knocks *knocks;
    struct ways_node node;
    char cut_off[sizeof(struct reach){}.name]; /* outside_judge */
    struct way_report {
        struct report_part part;
        json_t *json;
    } members[REPLICATION_MEMBERS_MAX]; /* the first is this node */
    json_t *all;                        /* an array of their reports */
    bool is_complete;                   /* no member that has joined lacks a report */
};

bool way_is_proxied(const struct config *c); /* a listener for clients expects the PROXY protocol */
/* Makes and sends this node's report, and renews `all`. view: the last one. */
void way_reports_exchange(struct way_reports *r, uint64_t id, const json_t *view, bool is_settled,
                          struct store_view *v);
void way_reports_close(struct way_reports *r);

/* Creates or removes the file that makes merlion-balancer.service drop the address without warning. False: that has failed. */
bool local_balancer_crash_order(const struct config *c, bool is_given);

/* ---- knock.c: which TCP ports answer ---- */

#define KNOCK_OK "ok"
#define KNOCK_LOST "lost"   /* two misses in a row, and it has answered before */
#define KNOCK_NEVER "never" /* the same, but it has not */

enum { KNOCK_ROUND_MS = 2000 };

struct knocks *knocks_new(uv_loop_t *loop);
void knocks_free(struct knocks **k); /* while the loop still runs */

/* knocks_plan_end drops the targets that have not been added since its last call. owner: a load balancer's name.
 * is_slow: every fifth round is enough while the result is steady. */
void knocks_plan_add(struct knocks *k, const char *owner, const char *address, const char *port, bool is_slow);
void knocks_plan_end(struct knocks *k);

/* A few times a second. clock_ms: the cluster's time. True: there are new results. */
bool knocks_tick(struct knocks *k, int64_t clock_ms);
/* A new {OWNER: {ADDRESS: {"at": clock_ms, PORT: KNOCK_…}}}. It leaves out what has missed once, or has no route from here. */
json_t *knocks_results(const struct knocks *k);
/* The addresses that have answered within a day, as keys. Borrowed. */
json_t *knocks_answered(const struct knocks *k);

/* ---- whether this node reaches the outside ---- */

#define OUTSIDE_IPV4 "an IPv4 default route"
#define OUTSIDE_IPV6 "an IPv6 default route"
#define OUTSIDE_SHARED "a route for replies from the shared address"

/* The name of what this node lacks while another has it, or "". reports: this node's first. before: the last answer. Pure. */
const char *outside_judge(const struct reaches *own, const json_t *reports, const char *before);

#endif
