/* One backup to the cluster's backup bucket, from any node. A run that starts later takes over from one that is under
 * way. docs/internals/storage.md explains the fencing. Blocks. */
#ifndef NODE_BACKUP_BUCKET_RUN_H
#define NODE_BACKUP_BUCKET_RUN_H

#include "node/transfer/backup/job.h"
#include "node/core/runtime/services.h"

#include <jansson.h>

struct bucket_order {
    const char *node, *data; /* this node's name and data directory */
    uint64_t reserve_bytes;  /* that its temporary files leave free there */
    bool full, verify_all;   /* as in backup_source */
    bool scheduled;          /* ERR_BUSY unless a run is still due */
};
/* On the thread of `job`. Records the outcome in the cluster, and logs it. *result_r: as BACKUP_RESULT. */
int bucket_run(struct services *s, const struct bucket_order *o, struct job *job, json_t **result_r,
               struct err_detail *e);

#endif
