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
/* In words; "": no node knows a newer format than the one in force. */
void upgrade_tell(const struct replication_status *s, char *out, size_t n);

#endif
