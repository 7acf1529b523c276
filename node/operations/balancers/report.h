/* What a member reports about the load balancers (PART_WAYS), as JSON. Unknown members are ignored. Main thread.
 *
 *   {name, listening,
 *    proxied,   a listener expects the PROXY protocol (since 0.9.0)
 *    probes,    its probe comes from another machine than the load balancer's
 *    settled,   it has run for long enough to have seen every load balancer's health checks
 *    ports:     {PORT: {service, address, ready}}, of its listeners that expect the PROXY protocol
 *    checkers:  {ADDRESS: {fresh, steady, frequent, untrusted: {PORT: true}}}, which request its health checks
 *    knocks:    knocks_results
 *    balancer:  {group, keepalived, aside, local_rejected, sources: {ADDRESS: true},
 *                addresses: {SHARED: {holds, unusable, own, failed: {PORT: true}}}}, if it runs one
 *    silent}    set by the receiver: the report is old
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
};

/* A new report with "name", "listening", "proxied", "probes", "ports" and "checkers". */
json_t *way_report_new(const struct config *c, const struct ways_node *node, struct proxy_watch *watch);

void way_reports_close(struct way_reports *r);
/* Takes this node's report, and reads the newest of the others. */
void way_reports_own_set(struct way_reports *r, uint64_t id, json_t *own);
/* A new array, with this node's first. *is_complete_r: no member that has joined lacks a report. */
json_t *way_reports_all(struct way_reports *r, struct store_view *v, bool *is_complete_r);
/* The ID of the member with this name, or 0. */
uint64_t way_reports_member(const struct way_reports *r, const char *name);

#endif
