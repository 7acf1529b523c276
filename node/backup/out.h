/* A backup of the running cluster, out of this node's state and bodies (store/backup.h). */
#ifndef NODE_BACKUP_OUT_H
#define NODE_BACKUP_OUT_H

#include "node/runtime/services.h"
#include "store/backup.h"

#include <jansson.h>

struct backup_order {
    const struct backup_place *place;
    const char *data;                  /* the node's data directory, for temporary files */
    unsigned keep;                     /* points; 0: all */
    uint64_t reserve_bytes;            /* of free space, where it is written */
    bool no_keys;                      /* what opens the cluster's secrets is left out */
    bool encrypt, full, refer_to_cold; /* these and owner: as in backup_source */
    struct backup_owner owner;
    bool scheduled; /* one such run may be under way beside an operator's */
};
/* Blocks. What the state shows at the call, at least, is in it. */
int backup_out(struct services *s, const struct backup_order *o, const struct backup_watch *w, struct backup_result *r,
               struct err_detail *e);
json_t *backup_result_json(const struct backup_result *r);

#endif
