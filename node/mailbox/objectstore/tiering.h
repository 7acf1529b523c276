/* Tiering on a running node: the thread that drives the engine (store/cold.h) while this node is the leader, and the pool
 * that reads cold bodies. Created after replication has started. Any thread, unless a function says otherwise. */
#ifndef NODE_OBJECTSTORE_TIERING_H
#define NODE_OBJECTSTORE_TIERING_H

#include "node/core/background/job.h"
#include "store/cold.h"

/* Main thread. Sets services.storage, .tiering and .cold. cache_bytes: for what was read from the bucket.
 * disk_reserve: the free bytes below which this node refuses mail; the other nodes are assumed to have the same. */
void tiering_start(struct services *s, size_t cache_bytes, uint64_t disk_reserve);
/* Main thread. Fails the requests to the bucket. Cold reads fail from then on. */
void tiering_stop(struct services *s);
/* The leader's engine; and the report of packs that this node could not read, which the leader then scrubs. */
extern const struct background_calls tiering_job, suspect_packs_job;
/* Main thread, when nothing reads cold bodies any more. */
void tiering_free(struct services *s);

/* What this node knows beyond the replicated state. The counters are since its start. */
struct tiering_status {
    struct cold_engine_stats engine;
    struct cold_reader_stats reader;
    uint64_t read_errors;
    int64_t failing_since_ms; /* wall clock; 0: the engine's last round succeeded, or this node is not the leader */
    char error[256];          /* of that round */
    bool recall_blocked;      /* tiering is off, and a node has no room for the cold mail */
};
void tiering_status(struct tiering *t, struct tiering_status *st_r);

/* cold_engine_claim, with a grace period of storage.delete_after_days and at least one day. Blocks. */
int tiering_claim(struct services *s, struct cold_claim *claim_r, struct err_detail *e);

/* Internal settings that the scrub of packs keeps, in decimal. */
#define TIERING_SCRUB_COMPLETED "storage.scrub_completed" /* the end of the last complete pass, ms since the epoch */
#define TIERING_SCRUB_POSITION "storage.scrub_position"   /* the last pack id that the present pass has checked */
#define TIERING_SCRUB_DAMAGED "storage.scrub_damaged"     /* ids of missing or damaged packs, separated by spaces */

#endif
