/* The place of a backup on a running node: a directory or the backup bucket, with the cluster's storage keys. */
#ifndef NODE_BACKUP_PLACE_H
#define NODE_BACKUP_PLACE_H

#include "node/mailbox/objectstore/s3.h"
#include "node/core/runtime/services.h"
#include "store/backup.h"

/* Must not be moved. */
struct node_place {
    struct backup_place place;
    /* The caller's watch, for long reads: while they last, backup runs remove no restore point. */
    struct backup_watch reading;

    struct services *services;
    struct backup_watch watch;
    int64_t announce_ms; /* steady */
    struct s3 *s3;
};

void node_place_directory(struct services *s, const char *dir, const struct backup_watch *watch,
                          struct node_place *p_r);
/* `stored` is the value of BACKUP_BUCKET; ERR_NOTFOUND if it is empty. `canceled` as in s3_options. The watch also follows
 * the waits for an overloaded server. */
int node_place_bucket(struct services *s, struct slice stored, const _Atomic bool *canceled,
                      const struct backup_watch *watch, struct node_place *p_r, struct err_detail *e);
/* The directory, or with NULL the bucket that is configured. */
int node_place_open(struct services *s, const char *dir, const _Atomic bool *canceled, const struct backup_watch *watch,
                    struct node_place *p_r, struct err_detail *e);
void node_place_close(struct node_place *p); /* harmless after a failure */

/* Is a node in the middle of such a long read? */
bool node_place_is_read(const struct services *s);

#endif
