/* How far an upgrade is (docs/internals/formats.md). Pure. */
#ifndef NODE_CLUSTER_UPGRADE_H
#define NODE_CLUSTER_UPGRADE_H

#include "replication/replication.h"

struct upgrade {
    uint32_t newest;                    /* format that any node knows; at least the one in force */
    const struct member_status *last;   /* who knows least */
    const struct member_status *silent; /* does not answer, and may have another version by now; NULL: nobody */
};
/* Points into s, which has an answer. */
struct upgrade upgrade_look(const struct replication_status *s);
/* In words; "": no node knows a newer format than the one in force, or the cluster finalizes by itself. */
void upgrade_tell(const struct replication_status *s, char *out, size_t n);
/* For which members the upgrade from a format below STORE_FORMAT_LIVE waits, and what to do; "": for none, or this node only lags.
 * is_current: a read barrier has succeeded. */
void upgrade_waits_tell(const struct replication_status *s, bool is_current, char *out, size_t n);

/* A member whose store has a format below STORE_FORMAT_LIVE only replicates (node/node_upgrade.c). */
struct upgrade_gate {
    _Atomic bool is_closed;
    char waits[640]; /* main loop: upgrade_waits_tell */
};

#endif
