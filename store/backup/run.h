/* What the parts of a backup run share: write.c (its course, and the bodies), inspect.c, snapshot.c, metadata.c, extend.c and prune.c. */
#ifndef STORE_BACKUP_RUN_H
#define STORE_BACKUP_RUN_H

#include "store/backup/internal.h"
#include "store/backup/snapshot.h"

#define POINT_NAME "%Y%m%dT%H%M%SZ"

struct run {
    const struct backup_source *s;
    struct backup_result *result;
    struct err_detail *e;
    struct backup_folder folder;
    struct backup_progress progress;
    struct inventory inventory; /* of the previous run, until run_inspect brings it up to date */
    struct packs packs;
    struct packer packer;
    char newest[BACKUP_NAME]; /* point; "": none */
    struct backup *previous;  /* the newest one that can be opened, or NULL */
    struct backup *older;     /* if the list of `previous` is damaged, the newest one with an intact list */
    struct backup *last;      /* that of the two on which the new point builds, or NULL */
    bool may_extend;          /* the chain of `last`, if the changes since are known */
    bool merges;              /* what is in small packs moves to a new one */
    struct list_writer gathered;
    uint64_t after;          /* email id: so far a run before gathered */
    struct buf waiting;      /* entries of the pack being written */
    struct folder dir;       /* of the new point */
    struct folder scratch;   /* holds its list until that is complete, as a repository's files cannot be changed */
    struct pieces list_copy; /* the previous run's, in there */
    char part[BACKUP_NAME + 8];
    struct manifest manifest;
    struct list_writer list;
    struct chunk_writer chunks, chain;
    struct buf gaps;    /* u64 each: places in the list */
    bool source_failed; /* the run ends because of the tiering bucket, so what was copied is worth keeping */
};

/* write.c */
int run_step(struct run *r, const char *what);
/* The same without a look at the destination, for the time in which a view is open. */
int run_rest(struct run *r, const char *what);
/* May the new point refer to that place? */
bool run_may_reuse(const struct run *r, const struct entry *place);

/* inspect.c. Finds the damaged files, and puts them into the inventory and the result. Changes nothing in the backup. */
int run_inspect(struct run *r);
/* Before a full pass. Without a list it would copy all bodies again, so an older point replaces one whose list is damaged. */
void run_last_choose(struct run *r);
/* Writes the inventory into the new point, after its last pack. */
int run_inventory_write(struct run *r);

/* metadata.c. Both write into the new point, as files or as chunks. The list comes second, and not if its file is in place. */
int run_state_write(struct run *r, struct snapshot *snapshot);
int run_list_write(struct run *r);
/* Is the metadata of the last point recent enough to be used again? */
bool run_may_share(const struct run *r);

/* extend.c. Makes the store track its changes for the next run. */
void run_track(const struct run *r);
bool run_may_extend(struct run *r);
/* *d_r is NULL if a full pass is needed. Otherwise the new manifest now continues the last one. */
int run_delta_open(struct run *r, struct store_view *v, const struct store_position *p, struct store_delta **d_r);
/* Instead of run_state_write, after the changed entries have been listed. */
int run_delta_write(struct run *r, struct snapshot *snapshot);

/* prune.c. Removes the points that the retention no longer keeps, unless the newest one is incomplete or damaged. */
void run_prune(struct run *r);
/* Describes the remaining points in the result. */
void run_points_count(struct run *r);
/* 0 if it is not a point's name. */
int64_t point_time_ms(const char *name);

#endif
