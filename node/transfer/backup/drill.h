/* A restore drill: loads a restore point's metadata into a scratch store, and reads and checks every body as a restore would.
 * It changes neither the backup nor any bucket, and sends no mail. Blocks. */
#ifndef NODE_BACKUP_DRILL_H
#define NODE_BACKUP_DRILL_H

#include "node/transfer/backup/job.h"
#include "node/transfer/backup/place.h"
#include "node/transfer/backup/records.h"
#include "node/transfer/backup/scratch.h"

struct drill_order {
    struct backup_destination destination;
    struct scratch_order scratch;
    const char *point; /* NULL: the newest. Only such a drill is recorded in the cluster */
};
/* On the thread of `job`. Returns 0 also if bodies are lost; *result_r is then the result of `mailctl backup drill`. */
int drill_run(struct services *s, const struct drill_order *o, struct node_place *place, struct job *job,
              json_t **result_r, struct err_detail *e);
/* Records and logs a drill that could not begin. */
void drill_failure_record(struct services *s, const struct drill_order *o, const char *error);

#endif
