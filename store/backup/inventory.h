/* What a run hands on to the next, in its point's file `inventory`. A restore does not need it, and releases before 0.5.0 ignore
 * it. Pure. Little-endian:
 *
 *   "MLI" and the version, 1; i64 verified_ms, metadata_ms, frequent_ms, end of the lock; u8 compliance
 *   u32 count, then for each pack: u32 number, u64 size, u8 damaged
 *   u32 length, then the names of the damaged points, 32 bytes each
 *   u64 XXH3 of all before
 */
#ifndef STORE_BACKUP_INVENTORY_H
#define STORE_BACKUP_INVENTORY_H

#include "store/backup.h"
#include "store/backup/manifest.h"

/* All zero is an empty one. Times are those of backup_source.now_ms. */
struct inventory {
    int64_t verified_ms;       /* the files that were due until then have been read */
    int64_t metadata_ms;       /* when all chunks were last written afresh */
    int64_t frequent_ms;       /* the time of the newest point that was made with backup_retention.frequent */
    struct bucket_lock lock;   /* that all objects have */
    struct manifest sizes;     /* only its packs count: their sizes as they were written */
    struct manifest damaged;   /* the same: the damaged ones, which `sizes` must have too if they are to be stored */
    struct buf damaged_points; /* BACKUP_NAME bytes each: their own files are damaged */
};
void inventory_close(struct inventory *i);
void inventory_write(const struct inventory *i, struct buf *out);
/* ERR_CORRUPT, ERR_VERSION; *i_r is unchanged then. */
int inventory_read(struct slice stored, struct inventory *i_r);

bool inventory_has_point(const struct inventory *i, const char name[BACKUP_NAME]);
/* Does the point with this name and manifest need a damaged file? */
bool inventory_affects(const struct inventory *i, const char name[BACKUP_NAME], const struct manifest *m);

#endif
