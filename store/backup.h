/* A backup: a folder of plain files, each written once and never changed, so that restic, borg or rclone can carry it away at
 * any time.
 *
 *   DIR/README                 what this is, for who finds it in some years
 *   DIR/bodies/NNNNNNNN.pack   messages' bodies, each once
 *   DIR/points/TIME/           everything as it was at one moment: TIME.part until it is whole
 *       chunks.NNNN            where the chunks of the state (store_export) and of the list of its bodies are in the packs
 *                              (backup/chunks.h, backup/chain.h)
 *       state.NNNN, list.NNNN  instead, in a point from before format 5: the state and the list themselves, in pieces
 *       inventory              what the run found out about the packs and the other points (backup/inventory.h)
 *       keys                   what opens the state's secrets; may lack
 *       manifest               what there is, the last file written
 *   DIR/gathered.NNNN          bodies that wait for their point: a run that was cut short goes on from there
 *
 * A run begins by checking that all files are there, and reads a share of them. What is damaged is written again for the new
 * point. It then copies new bodies, in small steps, for as long as that takes. Then it takes the state in one view and copies
 * the few bodies that came meanwhile; only during this does the node keep bodies that nobody refers to any more.
 *
 * Who removes a point's folder removes the point: the next run removes bodies that no point needs. A pack that is damaged
 * may be removed, too: the next run writes its bodies anew. Files are the owner's alone.
 *
 * An encrypted backup has the same files, but keeps them as objects in a bucket or a directory (backup/repository.h).
 * When a plain directory is converted, it stays plain until the first encrypted point is complete. The plain backup then
 * moves to DIR/before-encryption, where it can be read like any other.
 *
 * All of this blocks: for threads that may wait. */
#ifndef STORE_BACKUP_H
#define STORE_BACKUP_H

#include "store/bodies.h"
#include "store/bucket.h"
#include "store/store.h"

enum { BACKUP_NAME = 32, BACKUP_KEY_SIZE = 32, BACKUP_PATH = 64 };

struct backup_watch;

#define BACKUP_AS_OF_FUTURE "--as-of is in the future: give a time before the bucket was tampered with"

/* Where a backup is. What it points to must outlive whatever is opened with it. */
struct backup_place {
    const char *dir;       /* plain or encrypted */
    struct bucket *bucket; /* instead of dir; always encrypted */
    /* As cold_access.key. NULL: there are no keys. A missing key gives ERR_STALE in the functions below. */
    int (*key)(void *arg, uint32_t *id, uint8_t key_r[BACKUP_KEY_SIZE], struct err_detail *e);
    void *key_arg;
    /* For restores, which take what is missing or corrupt from another pack, or from an older version of its object. The watch
     * follows that search. NULL: there is none. */
    const struct backup_watch *salvage;
    int64_t as_of_ms; /* not 0: read a versioned bucket as it was at that time of the server's clock */
};
const char *backup_place_name(const struct backup_place *place); /* for messages */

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

#define BACKUP_BEFORE_ENCRYPTION "before-encryption"

/* What a directory holds. With neither of the first two, it is missing or has no backup yet. */
struct backup_directory {
    bool is_plain, is_encrypted;
    bool plain_is_chosen;  /* backup_directory_choose_plain was called for it */
    bool has_plain_points; /* also true of an encrypted one that still has them from before its conversion */
};
int backup_directory_read(const char *dir, struct backup_directory *d_r, struct err_detail *e);
/* Notes in the directory that the operator wants it unencrypted. */
int backup_directory_choose_plain(const char *dir, struct err_detail *e);

/* ---- making one ---- */

/* A bucket has no lock, so the caller decides who may write. Both functions may be NULL; an error ends the run. */
struct backup_owner {
    void *arg;
    /* Before anything is written. `found` identifies the run that wrote the catalog last (0: there is none), `writer` this one. */
    int (*claim)(void *arg, uint64_t found, uint64_t writer, struct err_detail *e);
    /* Before each write, and before deletions. Returns 0 only if no later run can have started at the time of the call. */
    int (*fence)(void *arg, struct err_detail *e);
};

/* Which points remain (backup/retention.h). */
struct backup_retention {
    unsigned keep; /* 0: all */
    bool
        frequent; /* runs are more frequent than the interval: thin the points out, and keep one for each of `keep` intervals */
    int64_t interval_ms, start_ms; /* intervals are counted from start_ms. interval_ms 0: there is no thinning */
};

struct backup_source {
    struct store *store;
    struct blob_log *blobs;
    uint64_t cluster_id;
    struct backup_retention retention;
    bool (*may_prune)(void *arg); /* asked before points are removed; may be NULL */
    int64_t now_ms;               /* wall clock */
    int64_t verify_ms;            /* runs read all files once in this time; 0: never */
    bool verify_all;              /* this run reads them all */
    const char *last_point;       /* the newest one that was written to this place; NULL: not known */
    bool chunked;                 /* store the metadata as chunks that points share */
    int64_t lock_ms; /* bucket only: all objects stay locked for at least this long after the run; 0: no Object Lock */
    bool lock_compliance;
    uint64_t reserve_bytes; /* free space below which it stops, with ERR_NOSPACE: the mail's own disk may be the same */
    uint64_t pack_bytes;    /* of bodies in one file; 0: 256 MiB, or 64 MiB if encrypted */
    bool encrypt;           /* a new directory is encrypted, and a plain one converted */
    bool full;              /* reuse nothing of earlier points */
    bool refer_to_cold;     /* cold bodies are not copied */
    const char *
        scratch; /* a local directory for this run alone, created if need be; only used if encrypted. With `chunked`, a file stays there that spares the next run a download */
    struct backup_owner owner;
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
    uint64_t metadata_bytes;  /* written by this run */
    unsigned removed, points; /* points that the retention has removed, and those that remain */
    uint64_t verified_bytes;
    uint64_t damaged_files;          /* missing, truncated or corrupt, and not found by an earlier run */
    char first_damaged[BACKUP_PATH]; /* the file or the object */
    unsigned damaged_points;         /* remaining points that depend on a damaged file; never the new one */
    bool vanished;                   /* last_point is gone, and no later point is there */
    int64_t locked_until_ms;
    bool governance_remains; /* the server has refused to change older locks to compliance mode */
    uint64_t cold;           /* of `bodies`, those that the point only refers to */
    bool encrypted;
    int64_t
        refers_since_ms; /* the state's time of the oldest remaining point that refers to cold bodies; 0: none does */
    uint64_t undeleted;  /* unneeded objects that are left to the next run; e says why */
};
/* ERR_BUSY: another run is at it; ERR_CONFLICT: the folder is another cluster's. */
int backup_write(const struct backup_place *place, const struct backup_source *s, struct backup_result *r,
                 struct err_detail *e);

/* ---- reading one ---- */

struct backup_point {
    char name[BACKUP_NAME];
    uint64_t cluster_id;
    uint64_t pairings;              /* store_pairings_checksum */
    struct store_position position; /* only chained points have the digest */
    uint64_t state_bytes, bodies, lost;
    uint64_t cold; /* of `bodies`, those that are only in the tiering bucket */
    bool has_keys; /* for the cluster's secrets */
    bool damaged;  /* only from backup_points: a run has found damage in a file that it needs */
};
/* All points, oldest first; one whose manifest is damaged comes with its name alone. */
int backup_points(const struct backup_place *place, void (*each)(void *arg, const struct backup_point *p), void *arg,
                  struct err_detail *e);

struct backup;
/* name NULL: the newest point. ERR_NOTFOUND, ERR_CORRUPT, ERR_VERSION. */
int backup_open(const struct backup_place *place, const char *name, struct backup **b_r, struct err_detail *e);
void backup_close(struct backup **b);
const struct backup_point *backup_point(const struct backup *b);
/* After the metadata of `b` was found corrupt: does that other point need the same file? */
bool backup_shares_damage(const struct backup *b, const char name[BACKUP_NAME]);
bool backup_is_encrypted(const struct backup *b);
/* Has anything been read from another pack or an older version so far? */
bool backup_was_salvaged(const struct backup *b);
bool backup_used_versions(const struct backup *b); /* the latter alone */
/* What opens the state's secrets. ERR_NOTFOUND: they were left out; ERR_CORRUPT. The caller wipes out. */
int backup_keys(struct backup *b, struct buf *out, struct err_detail *e);
/* Is the state whole? For who is about to do much before it is needed. */
int backup_state_check(struct backup *b, const struct backup_watch *w, struct err_detail *e);
/* The state into a fresh DIR/state.incoming of data_dir. */
int backup_state(struct backup *b, const char *data_dir, const struct backup_watch *w, struct store_import **i_r,
                 struct store_position *p_r, struct err_detail *e);
/* A body's record, whole and that of its name. ERR_NOTFOUND: it was lost already, or is cold and was not copied;
 * ERR_CORRUPT. Any other error is a failure of the bucket, with its text in e. */
int backup_body(struct backup *b, uint64_t email_id, const struct body_hash *hash, struct bytes **record_r,
                struct err_detail *e);
/* After backup_body has failed: the same from any other pack. The first call reads all packs that the point does not use, and
 * needs backup_place.salvage. ERR_NOTFOUND, or a failure of the bucket. */
int backup_body_elsewhere(struct backup *b, const struct body_hash *hash, struct bytes **record_r,
                          struct err_detail *e);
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
