/* Whom `mailctl upgrade finalize` affects. Each other source file of this directory counts the effects of some
 * changes, and has a row in affected.def. A counter runs on a compute thread, while the previous format is still active. */
#ifndef NODE_ADMIN_UPGRADE_AFFECTED_H
#define NODE_ADMIN_UPGRADE_AFFECTED_H

#include "node/admin/common/preview.h"

#define AFFECTED(name) void upgrade_affected_##name(struct preview *p);
#include "node/admin/upgrade/affected.def"
#undef AFFECTED

#endif
