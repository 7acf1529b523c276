/* Compares the nodes' configurations, as each key declares (node/core/config/keys.h). "Most" is more than half of the nodes that have
 * the key; a node with clients = no is compared only in [peer]. Texts show no addresses or paths. Any thread. */
#ifndef NODE_READINESS_DRIFT_H
#define NODE_READINESS_DRIFT_H

#include "node/core/config/keys.h"
#include "node/frontend/listener/proxy_watch.h"
#include "node/operations/readiness/tests.h"
#include "replication/condition.h"

/* How long a change of maild.conf may take to reach all nodes. */
enum { DRIFT_CHANGE_MS = 30 * 60 * 1000 };

struct node_config {
    const struct config *config;
    json_t *values;   /* config_describe */
    const char *file; /* what the node says about a maild.conf that is not in effect, or "" */
    enum condition_code file_code;
    json_t *sni_names;  /* self_test.h */
    struct offer offer; /* all zero unless it is recent */
};

/* nodes[0] is this node. */
struct node_configs {
    unsigned n;
    struct node_config nodes[REPLICATION_MEMBERS_MAX + 1];
    /* Another node has changed its configuration within DRIFT_CHANGE_MS, and this one has not since. So it serves its clients as
     * it did before, and need not have what the others have gained. */
    bool awaits_change;
    bool is_balanced; /* drift_is_balanced. Otherwise the name that a client uses decides which node it reaches */
};

/* Appends the keys that must be equal, and in which this node differs from another without agreeing with most. */
void drift_describe(const struct node_configs *all, struct buf *out);
/* Appends a notice for each node that differs in these keys, or from most in others, has fewer milters or certificates than another, whose
 * file is not in effect, or that the load balancer of most does not check. */
void drift_notices(const struct node_configs *all, struct conditions *out);
/* A new description of this node, with each AGREE_LIMIT raised to the highest value that most nodes reach. */
json_t *drift_limits(const struct node_configs *all);
/* For a limit at which this node has refused clients: it is a fault if most nodes allow ten times as much. */
void drift_capacity_test(const struct node_configs *all, const char *id, struct fault *fault);

/* 0 for a node without clients. */
unsigned milters_count(const struct config *c);
/* Whether a load balancer is in front: a node expects the PROXY protocol, or another machine keeps checking this one's health. */
bool drift_is_balanced(const struct node_configs *all, const struct balancer_list *checkers);
/* Whether `server`, the host of clients.server, leads only to another node, so that the clients of this one use its own name. */
bool drift_names_another_node(const struct node_configs *all, const char *server);

/* What suffers if this listener fails. */
unsigned listener_duties(const struct listener_config *l);
/* Whether this node's listeners can take the connections that a load balancer sends to the other nodes. A node cannot ask the
 * balancer what it sends. It trusts the configuration of most nodes, and what it has seen of connections from the addresses that
 * check its health. Nodes with equal listeners never have a fault, whatever their clients do. */
void listener_match_test(const struct node_configs *all, struct proxy_watch *watch, struct fault *fault);
/* The listener of `c` that gets the same clients as `model`, or NULL. A balancer goes by the port; where nodes share a machine,
 * the name decides. */
const struct config_listener *listener_counterpart(const struct config *c, const struct config_listener *model);
/* Whether it accepts a PROXY header from this address. l may be NULL. */
bool listener_takes_header_from(const struct config_listener *l, const char *balancer);

#endif
