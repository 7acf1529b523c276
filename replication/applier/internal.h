#ifndef REPLICATION_APPLIER_INTERNAL_H
#define REPLICATION_APPLIER_INTERNAL_H

#include "replication/applier/applier.h"
#include "replication/applier/held.h"

#include "base/list.h"

#include <pthread.h>

struct awaited {
    unsigned n;
    struct body_hash hashes[APPLIER_AWAITED]; /* oldest first */
    uint64_t indexes[APPLIER_AWAITED];
};

struct applier {
    struct applier_config c;
    pthread_t thread;
    pthread_mutex_t lock;
    pthread_cond_t wake;

    /* Under the lock. */
    struct applier_entry *first, **last;
    size_t queued_bytes;
    uint64_t committed, committed_term, persisted;
    uint64_t wanted; /* a read waits until views show this index */
    bool lingers;    /* with an open batch, for more entries */
    bool going, stop;
    /* level.c */
    bool restored, behind;       /* behind: not level with the log yet */
    bool holding;                /* a copy is wanted, */
    uint64_t hold_min;           /* of at least this index */
    bool held_renew;             /* `held` has to begin anew at hold_min */
    uint64_t held_from, held_to; /* what is in `held`; 0: nothing */
    uint64_t held_put;           /* its end once it is written */
    struct applier_entry *again; /* a batch that found no space */
    uint64_t snapshot_index, snapshot_term;
    struct store_import *import;
    struct store_position import_position;
    struct applier_news news;
    struct applier_result **results_last;
    struct {
        uint64_t index;
        struct sum128 digest;
    } digests[APPLIER_DIGESTS];
    unsigned digests_n;
    struct body_hash nowhere[APPLIER_NOWHERE];
    unsigned nowhere_n;
    struct propose *dry_runs; /* linked by `impl` */

    /* Applier thread. */
    uint64_t replay_until; /* entries up to here were applied before the start: only their bodies are looked at */
    uint64_t loaded_index; /* the end of the log at the start; Junk feedback up to here is not reported again */
    uint64_t replay_term;  /* of the state there; 0: unknown */
    uint64_t store_index;
    uint64_t current_index;
    bool failed, missing_seen;
    int64_t retry_ms, retry_full_ms; /* while `waits`: not before, and not before when the disk is still full */
    struct applier_result *batch_results, **batch_results_last;
    int64_t housekeeping_ms, shown_ms; /* the next; the last commit */
    struct list refused;               /* under the lock: struct body_append, no space for them yet; oldest first */
    size_t refused_bytes;
    struct held held;
    unsigned checked;      /* references, after a copy */
    uint64_t blobs_wanted; /* blobs_issued when the snapshot's index was reached; 0: not reached */
    bool snapshot_reached;
    int64_t mark_sync_ms; /* not before */
    struct awaited awaited;

    _Atomic uint64_t applied, complete, disk_free, inodes_free, state_used, state_map;
    _Atomic bool waits;                        /* no space for the state */
    _Atomic uint64_t blobs_issued, blobs_done; /* bodies out of commands; all but unstored_n finish in order */
    _Atomic uint64_t refused_n;                /* in `refused`: issued, and not under way */
    _Atomic uint64_t unstored_n;               /* those, and those tried again just now */
    _Atomic int viewers;
    _Atomic bool posted;
    struct task task;
};

/* applier.c */
void applier_fail(struct applier *a, int status, const char *why);
void applier_news_post(struct applier *a);
/* Under the lock: the oldest entry of the queue if it is at most that index; to be freed. */
struct applier_entry *applier_queue_take(struct applier *a, uint64_t most);
void applier_entries_free(struct applier_entry *first);

/* batch.c */
void applier_events_set(struct applier *a);
/* Under the lock, given away meanwhile when they return true. */
bool applier_batch_step(struct applier *a);
bool applier_gap_apply(struct applier *a);

/* level.c. Under the lock, given away meanwhile when it returns true. */
bool applier_level_step(struct applier *a);
/* Under the lock. Entries left the queue for the disk, which had no space for them: what is in the queue comes after them. */
static inline bool applier_held_unwritten(const struct applier *a)
{
    return a->held_put != a->held_to;
}

/* awaited.c */
void applier_awaited_add(struct applier *a, const struct body_hash *hash);
void applier_awaited_check(struct applier *a); /* each second */

/* space.c */
void applier_space_look(struct applier *a);
/* What became of applying: was it for want of space? Then it is tried again later. */
bool applier_space_gone(struct applier *a, int status);
/* Under the lock: is it still of no use to try? */
bool applier_space_lacks(struct applier *a);
void applier_space_found(struct applier *a); /* something was applied */

/* bodies.c: what the state refers to, from this time of its on, must be here, or known to be missing. */
void applier_body_referenced(struct applier *a, const struct body_hash *hash, int64_t time_ms, struct slice record);
/* Under the lock, between two batches. Returns whether it gave the lock away. */
bool applier_nowhere_step(struct applier *a);
/* Each second: bodies that found no space are tried again. */
void applier_bodies_retry(struct applier *a);
/* At the end: what found no space is in the log still. */
void applier_bodies_close(struct applier *a);
/* An entry that the store has already, met again after a restart. */
void applier_bodies_replay(struct applier *a, struct slice entry);

#endif
