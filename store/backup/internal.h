/* The folder of a backup, for those who write and those who read it. */
#ifndef STORE_BACKUP_INTERNAL_H
#define STORE_BACKUP_INTERNAL_H

#include "store/backup.h"
#include "store/backup/chain.h"
#include "store/backup/directory_bucket.h"
#include "store/backup/inventory.h"
#include "store/backup/manifest.h"
#include "store/backup/pack.h"
#include "store/backup/repository.h"
#include "store/backup/salvage.h"

/* Must not be moved while it is open. */
struct backup_folder {
    struct folder local;           /* closed for a bucket */
    struct repository *repository; /* NULL: not encrypted */
    struct directory_bucket bucket;
    struct folder dir, bodies, points;
    bool converts; /* the repository is being written into a directory that is still plain */
};
enum backup_mode {
    BACKUP_READ,
    BACKUP_WRITE,          /* locks a directory; an empty one, or none, becomes a plain backup */
    BACKUP_WRITE_ENCRYPTED /* the same for an encrypted one */
};
/* ERR_NOTFOUND: not a backup. ERR_BUSY: it is locked. */
int backup_folder_open(struct backup_folder *f, const struct backup_place *place, enum backup_mode mode,
                       struct err_detail *e);
void backup_folder_close(struct backup_folder *f); /* harmless after a failed opening */
/* After a run into an encrypted directory: moves a plain backup, or what a crash has left of it, out of the way. */
int backup_conversion_finish(const struct backup_folder *f, struct err_detail *e);
/* Removes the repository of a conversion. */
void backup_conversion_drop(const struct backup_folder *f);
/* Names of whole points, oldest first: n of them, each BACKUP_NAME bytes. mem_free. */
char *backup_names(const struct backup_folder *f, size_t *n_r, struct err_detail *e);
int backup_manifest(const struct backup_folder *f, const char *name, struct manifest *m_r, struct err_detail *e);
/* ERR_NOTFOUND: the point has none. ERR_CORRUPT, ERR_VERSION. */
int backup_inventory_load(const struct backup_folder *f, const char *name, struct inventory *i_r);
/* That of the newest point that has an intact one; all zero if none has. */
void backup_inventory(const struct backup_folder *f, struct inventory *i_r);
/* Removes what no point needs, nor the first entries of DIR/gathered, and what is unfinished. Returns the highest number that
 * a pack has, or had: none comes twice, as lists may still name one that was removed for its damage. */
uint32_t backup_sweep(struct backup_folder *f, uint64_t gathered);

struct backup {
    struct backup_folder own; /* unused if the point was opened in another's folder */
    const struct backup_folder *folder;
    struct folder dir; /* of the point */
    struct backup_point point;
    struct manifest manifest;
    struct pieces state, list;
    uint64_t next; /* for list_search */
    struct pack_reader packs;
    struct chunks chunks; /* what `state` and `list` read, if the point has chunks */
    struct chain chain;   /* what has changed since `state` and `list` */
    struct salvage salvage;
};
/* Those of which the point's file chunks.NNNN is the index. */
static inline struct chunks *backup_root(struct backup *b)
{
    return b->manifest.chain ? &b->chain.stream : &b->chunks;
}
/* As backup_open, in a folder that outlives the point. */
int backup_open_in(const struct backup_folder *f, const char *name, struct backup **b_r, struct err_detail *e);

#endif
