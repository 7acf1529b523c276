/* Repair of message bodies from a backup, in a running cluster. Bodies are named by their hash, so storing one again
 * changes no mailbox. Belongs to the thread of the restore; all calls block. */
#ifndef NODE_BACKUP_REPAIR_H
#define NODE_BACKUP_REPAIR_H

#include "node/transfer/backup/sources.h"
#include "node/core/cluster/writes.h"

enum { REPAIR_BATCH = 32 };

/* The caller sets the first five members and zeroes the rest. */
struct repair {
    struct services *services;
    struct body_sources sources;
    struct store_view *view; /* of the backup's metadata */
    const struct backup_watch *watch;
    struct err_detail *e;
    uint64_t repaired; /* bodies that are on a majority of the voters again */

    struct cold_reader *
        present; /* by the cluster's metadata; created when it is first needed. The node's cache could hide a lost pack */
    bool cold[REPAIR_BATCH];
    struct body_hash hash[REPAIR_BATCH];
    struct write_body body[REPAIR_BATCH];
    unsigned n;
    uint64_t bytes;
};

/* A body's record from any of the backup's sources. ERR_NOTFOUND: there is no intact copy.
 * Other errors have their text in e. */
int repair_read(struct repair *r, const struct body_hash *hash, struct bytes **record_r);
/* Verifies this node's or the bucket's copy of a body, and replaces it from the backup if it is absent or corrupt. ERR_NOTFOUND: the
 * backup has no intact copy either. Other errors have their text in e. */
int repair_body(struct repair *r, const struct body_hash *hash);
/* Always call it, with the status of the restore so far, which it returns unless that is 0. Stores what is pending and,
 * if the cluster has lost bodies or damaged packs, repairs those too: their messages may be in another mailbox, deleted or queued. */
int repair_finish(struct repair *r, int status);

#endif
