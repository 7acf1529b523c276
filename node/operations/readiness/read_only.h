/* Decides whether this node lets users read their mail without a quorum (the setting quorum_loss.read), and publishes that in
 * services.read_only. docs/internals/replication.md, "Without a quorum", has the design. Main thread. */
#ifndef NODE_READINESS_READ_ONLY_H
#define NODE_READINESS_READ_ONLY_H

#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"

/* Times are on the steady clock; 0: never. */
struct read_only_facts {
    enum read_only_level setting;
    int64_t limit_ms, now_ms;
    int64_t confirmed_ms; /* when the last successful read barrier began */
    int64_t contact_ms;   /* as in replication_now */
    int64_t outranked_ms; /* when a more advanced survivor was last heard */
    bool is_serving, is_turned_off;
};
/* Why a node without a quorum must not serve, as a static text; NULL: it serves. Pure. */
const char *read_only_hindrance(const struct read_only_facts *f);

struct read_only;

/* directory: the data directory; borrowed. */
struct read_only *read_only_new(struct services *s, struct task_queue *home, struct metrics *m, const char *directory);
/* A few times a second, on a member. is_serving: the listeners are open for clients. */
void read_only_tick(struct read_only *r, const struct replication_now *now, bool is_serving);
/* Holds until a lost quorum has returned. */
void read_only_turn_off(struct read_only *r, bool is_off);
/* Why the node does not serve read-only now; NULL: it does. */
const char *read_only_why_not(const struct read_only *r);
void read_only_free(struct read_only **r); /* after the loop has ended */

#endif
