/* The parts of the tiering engine (store/cold.h). All that it keeps in memory is a hint or work in progress: a new engine
 * on another node continues from the replicated state. The engine's thread. */
#ifndef STORE_COLD_INTERNAL_H
#define STORE_COLD_INTERNAL_H

#include "store/cold/pack.h"
#include "store/command.pb-c.h"

enum {
    MINUTE_MS = 60 * 1000,
    HOUR_MS = 60 * MINUTE_MS,
    SCAN_ROWS = 2048,  /* in one view */
    SOURCES_MAX = 256, /* packs that one compaction reads */
    DAMAGED_MAX = 64,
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

struct cold_engine {
    struct cold_host host;
    struct cold_engine_stats stats;

    /* of the present round */
    const struct cold_policy *policy;
    struct store_tiering state; /* without its slices */
    int64_t now_ms;
    bool more;
    struct err_detail *e;

    struct upload upload;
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
};

/* engine.c */
int engine_view(struct cold_engine *g, struct store_view **v_r);
/* Reads `state` again. */
int engine_refresh(struct cold_engine *g);
/* Commits the command, and refreshes. */
int engine_propose(struct cold_engine *g, const Merlion__Command *c);

/* upload.c */
int upload_begin(struct cold_engine *g, size_t expected);
void upload_add(struct cold_engine *g, uint64_t email_id, struct slice record);
uint64_t upload_bytes(const struct cold_engine *g);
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

#endif
