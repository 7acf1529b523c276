/* Whom `mailctl upgrade finalize` affects. Each other source file of this directory counts the effects of some
 * changes, and has a row in affected.def. A counter runs on a compute thread, while the previous format is still active. */
#ifndef NODE_ADMIN_UPGRADE_AFFECTED_H
#define NODE_ADMIN_UPGRADE_AFFECTED_H

#include "node/admin/common/preview.h"

/* The preview's `arg`: what maild.conf says on each node. */
struct upgrade_nodes {
    unsigned n;
    struct upgrade_node {
        char name[64], milters[1024];
    } list[REPLICATION_MEMBERS_MAX + 1];
};

#define AFFECTED(name) void upgrade_affected_##name(struct preview *p);
#include "node/admin/upgrade/affected.def"
#undef AFFECTED

#endif
