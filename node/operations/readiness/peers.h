/* The members' configurations and test results, which travel in their reports (replication/report.h). Main thread. */
#ifndef NODE_READINESS_PEERS_H
#define NODE_READINESS_PEERS_H

#include "node/operations/readiness/drift.h"
#include "replication/report.h"

/* All zero at first. */
struct readiness_peers {
    struct node_configs all; /* also of members that are down */
    unsigned fresh_n;        /* other members whose results are recent */
    bool has_changed;        /* a configuration has, since the caller cleared this */
    struct readiness_peer {
        struct report_part config_part, tests_part;
        json_t *message;
        struct config *config;
    } members[REPLICATION_MEMBERS_MAX + 1]; /* the first is this node */
    int64_t change_until_ms;
};

void readiness_peers_close(struct readiness_peers *p);
/* Copies this node's configuration; `config` is ignored. Call it first, and after each change. */
void readiness_peers_config_set(struct readiness_peers *p, const struct node_config *own);
/* Reads the newest reports. */
void readiness_peers_refresh(struct readiness_peers *p, struct replication *r);
/* Puts this node's configuration and results into its report. */
void readiness_peers_tell(struct readiness_peers *p, struct replication *r, const struct test_results *own);

#endif
