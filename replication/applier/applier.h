/* The applier thread: committed entries into the store, in order, many in one LMDB transaction.
 *
 *   core ──give──► [entries] ──batch──► store_apply × n, commit ──news──► core: results of own requests, applied index
 *
 * Only entries that are on this node's own disk are applied (libraft commits what a majority holds, which may not
 * include us yet): so the store is never ahead of the log after a crash. While the node copies a peer's state, entries
 * are held back on disk (level.c). */
#ifndef REPLICATION_APPLIER_APPLIER_H
#define REPLICATION_APPLIER_APPLIER_H

#include "base/task.h"
#include "replication/raft/mark.h"
#include "store/bodies.h"
#include "store/store.h"

enum {
    APPLIER_BATCH_ENTRIES = 512,
    APPLIER_BATCH_BYTES = 4 * 1024 * 1024,
    APPLIER_DIGESTS = 32,
    APPLIER_NOWHERE = 64,
    APPLIER_AWAITED = 1024,
};

struct applier_entry {
    struct applier_entry *next;
    uint64_t index, term;
    size_t n;
    uint8_t p[];
};

struct applier_config {
    struct store *store;
    struct blob_log *blobs;
    struct mark *mark;    /* synced about once a second */
    const char *data_dir; /* its file system's free space is watched */
    uint64_t node, boot;  /* whose results are news */
    struct task_queue *home;
    void *arg;
    void (*news)(void *arg); /* on home: call applier_take */
    /* On the applier thread. */
    void (*missing)(void *arg);                               /* a body is missing: fetch it */
    void (*changed)(void *arg, const struct store_change *c); /* by: all 0 if it is another node's command */
    void (*account_barred)(void *arg, uint64_t account);
    void (*judged)(void *arg, uint64_t account, const struct body_hash *hash, bool junk);
    void (*cluster_changed)(void *arg);
    void (*queue_changed)(void *arg, bool retry);
    void (*fatal)(void *arg, int status, const char *why);
};

struct applier;
int applier_start(const struct applier_config *c, struct applier **a_r);
/* Before applier_go: the log ends at index. A restart applies the entries since the last checkpoint again; `judged` is not
 * called for them. */
void applier_log_loaded(struct applier *a, uint64_t index);
/* The log is open, and applier_restore was called if it begins behind a snapshot: apply what comes. */
void applier_go(struct applier *a);
/* Finishes the batch under way; joins. Blob appends that are under way still post to home. */
void applier_stop(struct applier *a);
void applier_free(struct applier **a); /* after home ran for the last time */

/* Core. Takes the list of entries, in order. committed: libraft's last applied index (entries of other kinds count), of
 * that term; persisted: how far the own log is on disk. True: there is something to do, which waits for applier_wake. */
bool applier_give(struct applier *a, struct applier_entry *first, uint64_t committed, uint64_t term,
                  uint64_t persisted);
void applier_wake(struct applier *a);
/* Makes the store durable once it is at index, whose entry is of that term; news says when. */
void applier_snapshot(struct applier *a, uint64_t index, uint64_t term);
/* The log begins behind a snapshot at index. True: the state is behind; news say when it is no more. *copy_r: a
 * peer's copy is wanted, of at least that index; 0: all that it lacks is here. */
bool applier_restore(struct applier *a, uint64_t index, uint64_t *copy_r);
/* The copy of a peer's store; taken. It is swapped in as soon as the own log reaches it. */
void applier_import(struct applier *a, struct store_import *i, const struct store_position *p);

struct propose;
/* replication_dry_run. Any thread, before applier_stop. */
void applier_dry_run(struct applier *a, struct propose *p);

struct applier_result {
    struct applier_result *next;
    uint64_t seq, index, modseq;
    struct bytes *result;
};
struct applier_news {
    struct applier_result *results; /* the taker's */
    uint64_t applied;
    bool cluster_changed;
    bool snapshot_done;
    uint64_t snapshot_index;
    struct store_position snapshot;
    bool import_over;  /* the copy was swapped in, or is of no use */
    bool behind;       /* now: the state is not level with the log */
    uint64_t copy_min; /* now: a copy is wanted, of at least this index; 0: none */
};
void applier_take(struct applier *a, struct applier_news *n_r);

/* Any thread. So many more, or fewer, want views to show their commands when they get the results; said before these are in any
 * log. While nobody does, results come as soon as they are known. */
void applier_viewers_add(struct applier *a, int more);
/* Somebody waits until views show this index: they do as soon as they can, not some milliseconds later. */
void applier_show(struct applier *a, uint64_t index);
/* What views show. */
uint64_t applier_applied(const struct applier *a);
/* While bodies are missing: an index up to which none is. It may be a second old, and stands still while more than
 * APPLIER_AWAITED are missing. */
uint64_t applier_complete(const struct applier *a);
uint64_t applier_pending(const struct applier *a); /* bodies under way to the blob log */
uint64_t applier_refused(const struct applier *a); /* bodies that found no space yet */
uint64_t applier_disk_free(const struct applier *a);
/* Of the data directory or the bodies, whichever has fewer. UINT64_MAX: there is no limit. */
uint64_t applier_inodes_free(const struct applier *a);
bool applier_waits(const struct applier *a); /* the disk is full: entries wait in the log to be applied */
/* Bytes of the state, and of the map that it lies in. */
uint64_t applier_state_used(const struct applier *a, uint64_t *map_r);
/* No member had this missing body just now: unless the state refers to it, it is missed no more. Of more than
 * APPLIER_NOWHERE at once the rest is forgotten: whoever looks for them will say so again. */
void applier_body_nowhere(struct applier *a, const struct body_hash *hash);
/* The state's digest right after the marker entry at index. ERR_NOTFOUND: no marker there, or too long ago. */
int applier_digest(struct applier *a, uint64_t index, struct sum128 *digest_r);

/* A marker: an entry without commands, at which every replica takes its digest. Fills b. */
void applier_marker(struct buf *b);

#endif
