/* A backup: a folder of plain files, each written once and never changed, so that restic, borg or rclone can carry it away at
 * any time.
 *
 *   DIR/README                 what this is, for who finds it in some years
 *   DIR/bodies/NNNNNNNN.pack   messages' bodies, each once
 *   DIR/points/TIME/           everything as it was at one moment: TIME.part until it is whole
 *       state.NNNN             the state (store_export), in pieces
 *       list.NNNN              where each of its bodies is
 *       keys                   what opens the state's secrets; may lack
 *       manifest               what there is, the last file written
 *   DIR/gathered.NNNN          bodies that wait for their point: a run that was cut short goes on from there
 *
 * A run copies new bodies first, in small steps, for as long as that takes. Then it takes the state in one view and copies
 * the few bodies that came meanwhile; only during this does the node keep bodies that nobody refers to any more.
 *
 * Who removes a point's folder removes the point: the next run removes bodies that no point needs. A pack that is damaged
 * may be removed, too: the next run writes its bodies anew. Files are the owner's alone.
 *
 * All of this blocks: for threads that may wait. */
#ifndef STORE_BACKUP_H
#define STORE_BACKUP_H

#include "store/bodies.h"
#include "store/store.h"

enum { BACKUP_NAME = 32 };

struct backup_progress {
    const char *what; /* "copying messages" */
    uint64_t bodies, bytes;
    uint64_t total; /* bodies; 0: not known */
};
struct backup_watch {
    void *arg;
    /* After each small piece of work; it may rest. False: stop, with ERR_CANCELED. */
    bool (*step)(void *arg, const struct backup_progress *p);
};

/* ---- making one ---- */

struct backup_source {
    struct store *store;
    struct blob_log *blobs;
    uint64_t cluster_id;
    unsigned keep;          /* points that remain, the newest ones; 0: all */
    uint64_t reserve_bytes; /* free space below which it stops, with ERR_NOSPACE: the mail's own disk may be the same */
    uint64_t pack_bytes;    /* of bodies in one file; 0: 256 MiB */
    struct backup_watch watch;
    void *arg;
    /* While it is on no body is removed from the log. */
    void (*hold)(void *arg, bool on);
    /* A body that is not in the log: from elsewhere, as its record. Not 0: it is lost. */
    int (*fetch)(void *arg, const struct body_hash *hash, struct bytes **record_r);
    /* The same from the bucket; may be NULL. ERR_NOTFOUND: it is not cold. ERR_CORRUPT: it is lost. Any other error ends
     * the run. */
    int (*cold)(void *arg, const struct body_hash *hash, struct bytes **record_r, struct err_detail *e);
    /* Appends what opens the secrets of the state, which was taken before. NULL: it is left out. */
    int (*keys)(void *arg, struct buf *out, struct err_detail *e);
};
struct backup_result {
    char name[BACKUP_NAME];
    uint64_t bodies, added, added_bytes; /* of the point; written by this run */
    uint64_t lost;                       /* bodies that nobody has */
    uint64_t state_bytes;
    unsigned removed; /* points, as `keep` says */
};
/* ERR_BUSY: another run is at it; ERR_CONFLICT: the folder is another cluster's. */
int backup_write(const char *dir, const struct backup_source *s, struct backup_result *r, struct err_detail *e);

/* ---- reading one ---- */

struct backup_point {
    char name[BACKUP_NAME];
    uint64_t cluster_id;
    struct store_position position; /* its digest is not told */
    uint64_t state_bytes, bodies, lost;
};
/* All points, oldest first; one whose manifest is damaged comes with its name alone. */
int backup_points(const char *dir, void (*each)(void *arg, const struct backup_point *p), void *arg,
                  struct err_detail *e);

struct backup;
/* name NULL: the newest point. ERR_NOTFOUND, ERR_CORRUPT, ERR_VERSION. */
int backup_open(const char *dir, const char *name, struct backup **b_r, struct err_detail *e);
void backup_close(struct backup **b);
const struct backup_point *backup_point(const struct backup *b);
/* What opens the state's secrets. ERR_NOTFOUND: they were left out; ERR_CORRUPT. The caller wipes out. */
int backup_keys(struct backup *b, struct buf *out, struct err_detail *e);
/* Is the state whole? For who is about to do much before it is needed. */
int backup_state_check(struct backup *b, const struct backup_watch *w, struct err_detail *e);
/* The state into a fresh DIR/state.incoming of data_dir. */
int backup_state(struct backup *b, const char *data_dir, const struct backup_watch *w, struct store_import **i_r,
                 struct store_position *p_r, struct err_detail *e);
/* A body's record, whole and that of its name. ERR_NOTFOUND: it was lost already; ERR_CORRUPT. */
int backup_body(struct backup *b, uint64_t email_id, const struct body_hash *hash, struct bytes **record_r);
/* Every body that can be read, in the order of arrival. */
struct backup_visitor {
    void *arg;
    bool (*wanted)(void *arg, const struct body_hash *hash); /* asked before it is read */
    int (*body)(void *arg, struct bytes *record);            /* a status that is not 0 ends it, and is returned */
};
int backup_bodies(struct backup *b, const struct backup_visitor *v, const struct backup_watch *w, struct err_detail *e);

struct backup_damage {
    uint64_t bodies;     /* checked */
    uint64_t lost;       /* were lost when the backup was made */
    uint64_t damaged;    /* cannot be read here */
    uint32_t first_pack; /* where the first of them lies; 0: nowhere, its entry is damaged */
};
/* Reads all that belongs to the point. 0 also when bodies are damaged; ERR_CORRUPT: the state is, or the keys. */
int backup_verify(struct backup *b, const struct backup_watch *w, struct backup_damage *d_r, struct err_detail *e);

#endif
