/* The load balancer on this node's machine, as merlion-balancer.service (deploy/balancer) describes it in a file. Main thread.
 *
 *   instance ID                changes when the service restarts
 *   keepalived STATE           MASTER, BACKUP, FAULT, STOP, STARTING or UNKNOWN
 *   own SHARED ADDRESS         HAProxy also listens on this address of the machine, in the family of a shared one
 *   unusable SHARED            the machine has no route in that family
 *   local-rejected             HAProxy rejects the operator's own lines
 *   beat SECONDS               the last line; it changes every few seconds */
#ifndef NODE_BALANCERS_LOCAL_BALANCER_H
#define NODE_BALANCERS_LOCAL_BALANCER_H

#include "base/json.h"
#include "node/core/config/config.h"

struct local_balancer {
    char text[2048];    /* the file; empty unless the service runs */
    uint64_t checksum;  /* of the last complete file */
    int64_t changed_ms; /* steady, as the next */
    int64_t sound_ms;   /* when keepalived last worked, or had a reason not to */
    uint64_t instance;
};

/* Reads the file. is_excused: keepalived is expected to be in its fault state. */
void local_balancer_poll(struct local_balancer *b, bool is_excused);
/* A new "balancer" of the node's report (report.h), without its "sources". */
json_t *local_balancer_describe(const struct local_balancer *b, const struct config *c, bool stands_aside);

/* Creates or removes the file that makes the service drop the address without warning. False: that has failed. */
bool local_balancer_crash_order(const struct config *c, bool is_given);

#endif
