/* What a backup run needs of one state: first its bodies, then its records, or only the changes of both. An open view keeps LMDB
 * from reusing pages, so all of it is copied to a local spool before anything is written to a bucket or another file system. If the
 * disk has no room for the copy, the parts come straight from the view. The run's thread. */
#ifndef STORE_BACKUP_SNAPSHOT_H
#define STORE_BACKUP_SNAPSHOT_H

#include "store/copy/delta.h"

struct run;

/* Set the first three members; it owns the export and the delta. */
struct snapshot {
    struct run *run;
    struct store_export *export; /* NULL: all has been read, and the view is closed */
    struct store_delta *delta;   /* NULL: a full pass */
    struct spool *spool;
    bool has_read_bodies;
    uint64_t after;     /* the email id of the last body that was read */
    uint64_t allocated; /* the size of the store at the start; 0: no copy is needed */
    unsigned parts;
};

/* state_bytes: the export's estimate. */
int snapshot_spool(struct snapshot *s, uint64_t state_bytes);
/* Replaces `part`. First come arrays of struct delta_body, then parts of the export or rows of the delta. An empty part ends each
 * of the two. ERR_NOSPACE: the open view has made the store grow too much. Errors are described in the run. */
int snapshot_next(struct snapshot *s, struct buf *part);
void snapshot_close(struct snapshot *s);

#endif
