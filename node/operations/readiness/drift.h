/* Compares the nodes' configurations, as each key declares (node/core/config/keys.h). "Most" is more than half of the nodes that have
 * the key; a node with clients = no is compared only in [peer]. Texts show no addresses or paths. Pure. */
#ifndef NODE_READINESS_DRIFT_H
#define NODE_READINESS_DRIFT_H

#include "node/core/config/keys.h"
#include "node/operations/readiness/tests.h"
#include "replication/replication.h"

struct node_config {
    const struct config *config;
    json_t *values;   /* config_describe */
    const char *file; /* what the node says about a maild.conf that is not in effect, or "" */
    const char *file_code;
    json_t *sni_names;           /* sni_test.h */
    struct test_results results; /* all zero unless they are recent */
};

/* nodes[0] is this node. */
struct node_configs {
    unsigned n;
    struct node_config nodes[REPLICATION_MEMBERS_MAX + 1];
};

/* Appends the keys that must be equal, and in which this node differs from another without agreeing with most. */
void drift_describe(const struct node_configs *all, struct buf *out);
/* Appends a notice for each node that differs from most in other keys, whose file is not in effect, or that the load balancer
 * of most does not check. */
void drift_notices(const struct node_configs *all, json_t *notices);
/* A new description of this node, with each AGREE_LIMIT raised to the highest value that most nodes reach. */
json_t *drift_limits(const struct node_configs *all);
/* For a limit at which this node has refused clients: it is a fault if most nodes allow ten times as much. */
void drift_capacity_test(const struct node_configs *all, const char *id, struct fault *fault);

#endif
