/* Checks that a bucket holds the cluster's packs before the cluster is pointed at it. Blocks; one thread. */
#ifndef NODE_OBJECTSTORE_RELOCATION_H
#define NODE_OBJECTSTORE_RELOCATION_H

#include "store/bucket.h"
#include "store/tiering.h"

/* Set the first four members, and zero the others. */
struct relocation {
    struct store *store;
    struct bucket *bucket;
    uint64_t limit;            /* packs to check at most */
    _Atomic uint64_t *checked; /* counts them, from 0 */

    uint64_t damaged;    /* packs that were skipped because the scrub has found them damaged */
    uint64_t last;       /* the highest pack id that was seen */
    struct buf unplaced; /* ids of the packs that held no mail yet */
};

/* Reads the last byte of every pack that holds mail, except those known to be damaged; without a limit (UINT64_MAX), also of
 * the empty packs that are kept for restore points. Another call checks only what tiering has added since.
 * ERR_NOTFOUND: a pack is missing or too short; otherwise the errors of store/bucket.h. */
int relocation_check(struct relocation *r, struct err_detail *e);
void relocation_close(struct relocation *r);

#endif
