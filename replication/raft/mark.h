/* The mark: up to where this node has told others that its log is on disk. Kept beside libraft's log, in DIR/raft.mark,
 * because libraft silently cuts short a damaged open segment: a node that lost acknowledged entries and still votes can
 * undo a commit.
 *
 * Two slots of 4096 bytes, written in turn, each {u32 magic, u32 version, u64 sequence, u64 index, u64 term, u64
 * checksum}. A raise is a plain pwrite after each finished log write and before its answer, without a sync: no cost on
 * the hot path. It survives the death of the process at once; the applier syncs it about once a second, so that after a
 * power cut it is at most that much behind. replication/core/torn_log.c covers that gap. It must never be ahead
 * of the log, so lowering it (the log is about to be cut) is synced first.
 *
 * A synchronous mark is durable before each acknowledgement, and so has no such gap. Its slots are followed by a seal: a u64
 * checksum of their 40 bytes. docs/internals/replication.md ("The synchronous watermark") has the safety argument.
 *
 * Detects: a log that ends before the mark (cut segment, lost or restored files), on the next start. */
#ifndef REPLICATION_RAFT_MARK_H
#define REPLICATION_RAFT_MARK_H

#include "base/err.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

enum { MARK_SLOT = 4096, MARK_BYTES = 40, MARK_SEALED_BYTES = 48 };

struct mark {
    int fd;
    uint64_t index, term, sequence; /* core thread */
    bool fresh;                     /* made by mark_open just now */
    bool synchronous;               /* acknowledge an entry only after a mark_flush that began after its mark_raise */
    bool exact;                     /* mark_open found both slots sealed: no entry after their index was acknowledged */
    _Atomic bool dirty;             /* written since the last sync */
};

/* Opens or makes PATH. ERR_CORRUPT when no slot of an existing file can be read. */
int mark_open(struct mark *m, const char *path, struct err_detail *e);
void mark_close(struct mark *m);
int mark_raise(struct mark *m, uint64_t index, uint64_t term);
/* Synced when it returns. */
int mark_lower(struct mark *m, uint64_t index, uint64_t term);
/* When it is turned off, the mark is synced on return. */
int mark_synchronous_set(struct mark *m, bool synchronous);
/* All earlier writes are durable on return. Any thread. */
int mark_flush(struct mark *m);
/* As mark_flush, but returns at once if a sync has begun since the last write. */
int mark_sync(struct mark *m);

#endif
