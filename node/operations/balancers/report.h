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

#include "base/json.h"
#include "node/operations/balancers/ways.h"
#include "replication/report.h"

struct way_reports {
    struct services *services;
    struct way_report {
        struct report_part part;
        json_t *json;
    } members[REPLICATION_MEMBERS_MAX]; /* the first is this node */
    bool is_complete;                   /* no member that has joined lacks a report */
};

bool way_is_proxied(const struct config *c); /* a listener for clients expects the PROXY protocol */
/* A new report with "name", "zone", "listening", "proxied", "probes", "ports" and "checkers". */
json_t *way_report_new(const struct config *c, const struct ways_node *node, struct proxy_watch *watch);

void way_reports_close(struct way_reports *r);
/* Takes and sends this node's report. Returns a new array of it and the newest of the others. */
json_t *way_reports_exchange(struct way_reports *r, uint64_t id, json_t *own, struct store_view *v);

#endif
