/* The parts of the tiering engine (store/cold.h). All that it keeps in memory is a hint or work in progress: a new engine
 * on another node continues from the replicated state. The engine's thread. */
#ifndef STORE_COLD_INTERNAL_H
#define STORE_COLD_INTERNAL_H

#include "store/cold/pack.h"
#include "store/command.pb-c.h"

#define NOTICE_NAME "shared"
#define OWNER_PREFIX "owner-"

enum {
    MINUTE_MS = 60 * 1000,
    HOUR_MS = 60 * MINUTE_MS,
    SCAN_ROWS = 2048,  /* in one view */
    SOURCES_MAX = 256, /* packs that one compaction reads */
    DAMAGED_MAX = 64,
    SPARE_MS = MINUTE_MS,
};

/* A pack on its way to the bucket. It survives a failed round, so that an outage costs no further pack ids or CPU time. */
struct upload {
    enum { UPLOAD_NONE, UPLOAD_FILLING, UPLOAD_SEALED, UPLOAD_BEGUN, UPLOAD_VERIFIED } stage;
    struct pack_writer writer;
    struct buf email_ids; /* u64 for each entry */
    size_t placed;
    uint64_t horizon; /* for PackPlace */
    unsigned sources; /* packs that it empties */
    int64_t begun_ms;
};

/* What claim.c keeps in the replicated state. All zero: no record. */
struct sharing {
    struct watch_record {
        int64_t digest;      /* of the notice, this cluster's lineage and the tokens of all others */
        int64_t life_ms;     /* the first survey with that digest */
        int64_t resumed_ms;  /* the first survey after the last gap */
        int64_t surveyed_ms; /* the last one that was recorded */
    } watch;
    struct claim_record {
        int64_t digest, life_ms; /* of the watch that it rests on */
        int64_t began_ms, ends_ms;
        int64_t below; /* it covers the packs with lower ids */
    } claim;
    bool format_active;
    bool has_shared, has_claimed; /* a pack exists below shared_below, or below claim.below */
};

struct cold_engine {
    struct cold_host host;
    struct cold_engine_stats stats;

    /* of the present round */
    const struct cold_policy *policy;
    struct store_tiering state; /* without its slices */
    struct sharing sharing;
    int64_t now_ms;
    bool more;
    struct err_detail *e;

    struct upload upload;
    /* The last pack's memory is kept for SPARE_MS, because the kernel's clearing of new pages costs more than the encryption. */
    struct buf spare;
    int64_t spare_ms;
    uint64_t version; /* of the state that the cursors belong to */

    /* select.c */
    uint64_t cursor;             /* an email id */
    uint64_t skipped;            /* the cursor returns here at skipped_ms; UINT64_MAX: nothing was skipped */
    int64_t skipped_ms, rest_ms; /* rest_ms: no search before */
    /* compact.c */
    uint64_t compact_cursor;
    uint64_t sources[SOURCES_MAX], sources_live, sources_waste;
    unsigned source_n;
    uint64_t damaged[DAMAGED_MAX]; /* packs that are left alone until damaged_ms */
    unsigned damaged_n;
    int64_t damaged_ms;
    /* recall.c */
    struct cold_reader *reader;
    uint64_t recall_cursor;
    /* reclaim.c */
    uint64_t reclaim_cursor;
    struct body_hash linger_cursor;
    /* ownership.c */
    int64_t rotated_ms;
    /* claim.c */
    int64_t watch_retry_ms;
};

/* engine.c */
int engine_view(struct cold_engine *g, struct store_view **v_r);
/* Reads `state` and `sharing` again. */
int engine_refresh(struct cold_engine *g);
/* Commits the command, and refreshes. */
int engine_propose(struct cold_engine *g, const Merlion__Command *c);

/* upload.c */
int upload_begin(struct cold_engine *g, size_t expected);
void upload_add(struct cold_engine *g, uint64_t email_id, struct slice record);
/* Commits the pack's name, uploads it, reads it back, and commits its locations. Call it again after an error. */
int upload_finish(struct cold_engine *g);
void upload_drop(struct cold_engine *g);

/* select.c: one pack of the oldest hot bodies, if enough are due. */
int select_step(struct cold_engine *g);
/* compact.c: one pack of what is live in sparse ones. */
int compact_step(struct cold_engine *g);
/* recall.c: brings some cold bodies back. */
int recall_step(struct cold_engine *g);
/* reclaim.c: deletes empty packs, and forgets lingering bodies. */
int reclaim_step(struct cold_engine *g);
/* ownership.c: looks for another cluster on the same packs. Afterwards state.shared_below is current. */
int ownership_check(struct cold_engine *g);
bool ownership_due(const struct cold_engine *g);
/* Marks all packs that exist as shared. */
int ownership_share(struct cold_engine *g);
/* *n_r is 0 if the object does not exist. A damaged one gives some other number, as if a clone had written it. */
int owner_number_read(struct bucket *bucket, const char *name, uint64_t *n_r, struct err_detail *e);
/* Reads it back. */
int owner_number_write(struct cold_engine *g, const char *name, uint64_t n);

/* owners.c */
void owner_name(uint64_t lineage, char name_r[PACK_NAME_SIZE]);
/* As cold_owners_each. *has_marker_r: the listing had that name, which begins with OWNER_PREFIX or is NULL. */
int owners_each(struct bucket *b, const char *marker, bool *has_marker_r, cold_owner_visit *each, void *arg,
                struct err_detail *e);

/* claim.c */
void sharing_read(struct store_view *v, const struct store_tiering *t, struct sharing *s_r);
/* Watches for other clusters, and completes or cancels a claim. deleting: packs are about to be deleted, which is
 * allowed only if this succeeds. */
int claim_step(struct cold_engine *g, bool deleting);
/* A claim in a restored or recovered state was made by another cluster. */
int claim_discard(struct cold_engine *g);

#endif
