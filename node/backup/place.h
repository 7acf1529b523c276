/* The place of a backup on a running node: a directory or the backup bucket, with the cluster's storage keys. */
#ifndef NODE_BACKUP_PLACE_H
#define NODE_BACKUP_PLACE_H

#include "node/objectstore/s3.h"
#include "node/runtime/services.h"
#include "store/backup.h"

struct node_place {
    struct backup_place place;
    struct s3 *s3;
};

void node_place_directory(struct services *s, const char *dir, struct node_place *p_r);
/* `stored` is the value of BACKUP_BUCKET; ERR_NOTFOUND if it is empty. `canceled` as in s3_options. */
int node_place_bucket(struct services *s, struct slice stored, const _Atomic bool *canceled, struct node_place *p_r,
                      struct err_detail *e);
void node_place_close(struct node_place *p); /* harmless after a failure */

#endif
