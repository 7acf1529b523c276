/* A backup of the running cluster, out of this node's state and bodies (store/backup.h). */
#ifndef NODE_BACKUP_OUT_H
#define NODE_BACKUP_OUT_H

#include "node/core/runtime/services.h"
#include "store/backup.h"

#include <jansson.h>

struct backup_order {
    const struct backup_place *place;
    const char *data; /* the node's data directory, for temporary files */
    struct backup_retention retention;
    uint64_t reserve_bytes;            /* of free space, where it is written */
    bool no_keys;                      /* what opens the cluster's secrets is left out */
    bool plain;                        /* the operator wants the directory unencrypted */
    bool encrypt, full, refer_to_cold; /* these and the next: as in backup_source */
    bool verify_all, lock_compliance;
    int64_t lock_ms;
    const char *last_point;
    struct backup_owner owner;
    bool scheduled; /* one such run may be under way beside an operator's */
};
/* Blocks. What the state shows at the call, at least, is in it. */
int backup_out(struct services *s, const struct backup_order *o, const struct backup_watch *w, struct backup_result *r,
               struct err_detail *e);
json_t *backup_result_json(const struct backup_result *r);
/* Gives that result the run's warnings, if any, as `notes`. */
void backup_result_notes(const struct backup_result *r, json_t *result);

#endif
