/* Exchanges configurations and test results between the members. They are kept in memory only.
 * Main thread. */
#ifndef NODE_READINESS_PEERS_H
#define NODE_READINESS_PEERS_H

#include "node/operations/readiness/drift.h"
#include "node/core/runtime/services.h"

struct readiness_peers;

struct readiness_peers *readiness_peers_new(struct services *s);
void readiness_peers_free(struct readiness_peers **p); /* after the loop has ended */

/* Reads the members' newest reports. */
void readiness_peers_refresh(struct readiness_peers *p);

/* Copies this node's configuration; `config` is ignored. Call it first, and after each change. */
void readiness_peers_config_set(struct readiness_peers *p, const struct node_config *own);
/* A few times a second. */
void readiness_peers_tell(struct readiness_peers *p, const struct test_results *own);

/* The last known configurations, also of members that are down. Valid until the loop turns. Returns a number that changes when
 * they do. */
uint64_t readiness_peers_configs(const struct readiness_peers *p, struct node_configs *all_r);
/* The recent results of the other members. Returns their number. */
unsigned readiness_peers_results(const struct readiness_peers *p,
                                 struct test_results results_r[REPLICATION_MEMBERS_MAX]);
/* Appends an offer for each other member that has ever sent something. */
void readiness_peers_offers(const struct readiness_peers *p, struct offers *offers);

#endif
