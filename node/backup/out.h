/* A backup of the running cluster, out of this node's state and bodies (store/backup.h). */
#ifndef NODE_BACKUP_OUT_H
#define NODE_BACKUP_OUT_H

#include "node/runtime/services.h"
#include "store/backup.h"

struct backup_order {
    const char *dir;
    unsigned keep;          /* points; 0: all */
    uint64_t reserve_bytes; /* of free space, where it is written */
    bool no_keys;           /* what opens the cluster's secrets is left out */
};
/* Blocks. What the state shows at the call, at least, is in it. */
int backup_out(struct services *s, const struct backup_order *o, const struct backup_watch *w, struct backup_result *r,
               struct err_detail *e);

#endif
