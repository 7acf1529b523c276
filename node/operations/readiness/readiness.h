/* Readiness: a node tests itself, compares the results and its configuration with the other members', and leaves a duty that it
 * does worse than another node (replication/serving.h). It keeps voting and replicating. Main thread.
 *
 *   self_test ───────┐                       ┌──► /readyz, /readyz/read, the queue
 *   dependencies ────┼──► faults ──► serving ┤
 *   conditions ──────┤      ▲           ▲    └──► problems and notices
 *   drift ───────────┘      └─ reports ─┘ */
#ifndef NODE_READINESS_READINESS_H
#define NODE_READINESS_READINESS_H

#include "node/operations/readiness/drift.h"
#include "node/core/runtime/services.h"

struct readiness;

/* All that this points to outlives the readiness. */
struct readiness_host {
    struct services *services;
    const struct config *config;
    struct loop *loop;
    struct listeners *listeners;
    struct tls *tls;
    /* The limits of new sessions are now those of `c`, which is valid during the call. */
    void (*limits_changed)(void *arg, const struct config *c);
    void *arg;
};

struct readiness *readiness_new(const struct readiness_host *host);
void readiness_stop(struct readiness *r);  /* while the loop still runs; no tick may follow */
void readiness_free(struct readiness **r); /* after it has ended */

/* A few times a second, on a member. serves: a bit for each duty that only tests or slowness could keep the node from.
 * has: its conditions, some of which count as failed tests. */
void readiness_tick(struct readiness *r, unsigned serves, const struct condition_set *has, struct conditions *problems);
/* Whether the node may open its listeners: it has compared itself with the voters that it reaches, itself included, or has waited
 * long enough for them. */
bool readiness_has_compared(struct readiness *r, unsigned voters_reachable);
/* Why the node has left this duty, or NULL. The pointer stays valid, but the text changes with the next tick. */
const char *readiness_why_not(const struct readiness *r, enum duty d);
/* The configurations and offers of this node and of the members that it has heard from. Valid until the loop turns. r may be NULL. */
struct node_configs readiness_configs(const struct readiness *r);
/* After SIGHUP, as config_file_reloaded. Returns what is not in effect, or "". */
const char *readiness_reloaded(struct readiness *r, const struct config *fresh, bool has_tls);

#endif
