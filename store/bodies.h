/* The blob log: message bodies, as compressed blocks, in append-only segment files, named by the SHA-256 of the message,
 * each stored once a node. Local to the node; the replicated state (store.h) says which bodies are referenced.
 *
 *   any thread  blob_encode, blob_read, blob_record_read, blob_has; no lock is held over reading: bytes never change
 *   writer      its own thread; many appends share one fdatasync, then every done is posted home
 *   indexer     its own thread; writes what is new into LMDB every second or 1,000 bodies
 *
 *   DIR/bodies/NNNNNNNN.seg  header, then records (store/bodies/record.h)
 *   DIR/local                LMDB (store/bodies/index.h): the place of each hash, missing bodies, the position up to
 *                            which segments are in it
 *
 * At open the segments are read from that position on; a torn tail (no sync was answered for it) is cut off. A damaged
 * record with a whole one after it is no torn tail: it is skipped, logged, and noted as missing when its header is
 * whole. Before that the index is compared with the files: bodies in a missing or truncated one are marked as missing.
 *
 * After a crash: bodies are as durable as was answered. Notes of missing bodies may be a second old: blob_recheck_needed
 * says that references have to be compared with bodies again.
 *
 * Who needs a body, and what keeps it:
 *
 *   put on a majority ──► its command in a log ──► applied: the state refers to it ──► expunged: nobody
 *   └── until_ms, in the record and in the command ──┘└── the state (store_content_get) ──┘
 *
 * All is measured by the state's time (store_position), which only moves with what is applied:
 *   1. A body is removed only when a view of the state does not refer to it, and until_ms lies before that view's time.
 *   2. A command that does not bring the body itself is refused once the state's time has reached its until_ms. So while
 *      it can take effect, on whatever node, that node's state is not past until_ms: it may wait for a majority for days.
 *   3. Applying a reference raises until_ms to the state's time (blob_keep) before the reference can be seen: who judged
 *      by an older view removes nothing any more.
 * A body that rides in its command needs no until_ms: where it lacks it comes out of the log. */
#ifndef STORE_BODIES_H
#define STORE_BODIES_H

#include "base/buf.h"
#include "base/err.h"
#include "base/hash.h"
#include "base/list.h"
#include "base/mem.h"
#include "base/task.h"
#include "store/watch.h"

struct blob_log;

enum { BLOB_BODY_MAX = (1 << 30) + (1 << 20) }; /* bytes of a body: a message of 1 GiB, and what is put before it */

struct blob_options {
    uint64_t segment_bytes; /* 0: 256 MiB */
    uint64_t reserve_bytes; /* free space below which appends fail with ERR_NOSPACE; 0: 64 MiB */
    uint64_t lone_bytes;    /* from this length of its record on a draft becomes a segment of its own; 0: 4 MiB */
    bool no_sync;           /* tests only */
};
int blob_open(const char *dir, const struct blob_options *o, struct blob_log **b_r, struct err_detail *e);
/* Stops the writer after what is queued. Nobody may use it any more. */
void blob_close(struct blob_log **b);

/* The record of a body as it lies on disk and travels between nodes. Pure; any thread. At most BLOB_BODY_MAX bytes. */
struct bytes *blob_encode(const struct body_hash *hash, struct slice body);
/* The same while the body comes in: what there is of it is held packed. All zero is an empty one. */
struct blob_encoder {
    struct bytes *record; /* its header is written last */
    size_t room;
    struct buf index;
    uint64_t size; /* octets so far */
};
enum { BLOB_BLOCK = 64 * 1024 };
/* The next BLOB_BLOCK octets of the body; only its last block has fewer, and none is empty. */
void blob_encode_block(struct blob_encoder *e, struct slice octets);
struct bytes *blob_encode_end(struct blob_encoder *e, const struct body_hash *hash); /* and e is empty */
void blob_encode_drop(struct blob_encoder *e);
/* Sets its until_ms, which is 0 at first. Nobody else may be reading it. */
void blob_record_keep(struct bytes *record, int64_t until_ms);
/* Octets of the body, as its header says; 0: it has none that makes sense. */
uint64_t blob_record_size(struct slice record);
/* Is this a whole, undamaged record? 0 with its hash and uncompressed size, or ERR_CORRUPT / ERR_PROTOCOL (lengths are
 * checked before anything is read). Does not decompress. */
int blob_record_check(struct slice record, struct body_hash *hash_r, uint64_t *size_r);
/* The same, and the octets are those that its name tells: what blob_decode with verify says, in the memory of a block. */
int blob_record_verify(struct slice record);
/* The block of a record that holds the byte at `at`; empty behind the end. *block_r has one reference. */
int blob_decode_block(struct slice record, uint64_t at, struct bytes **block_r);
/* Decompresses and (verify) compares the SHA-256. *body_r has one reference. */
int blob_decode(struct slice record, bool verify, struct bytes **body_r);

struct blob_draft;
struct blob_append {
    struct task task; /* run on home when durable: set task.run */
    struct task_queue *home;
    struct bytes *record;     /* a reference that the caller keeps until completion, */
    struct blob_draft *draft; /* or one of a large body that has ended, whose until_ms is set */
    /* Nobody waits: it may stay some milliseconds for others to share its sync. It can be read meanwhile; and after
     * ERR_NOSPACE, until it is appended again or given to blob_append_drop. All zero at first. */
    bool unhurried;
    struct list under_way; /* the log's own; and the next */
    struct task keep;
    int status; /* 0 (also when it was there already), ERR_NOSPACE, ERR_PROTOCOL or ERR_CORRUPT (not a record's
                   header), ERR_IO (the process must end: every later append fails too) */
};
/* Any thread. The caller has checked the record: blob_record_check for one of its own, blob_record_verify for one
 * that a peer sent, as only that proves that the bytes are what the name says. A body that is there already is written
 * again if it is to be kept for longer, so that this is durable, too. */
void blob_append(struct blob_log *b, struct blob_append *a);
void blob_append_drop(struct blob_log *b, struct blob_append *a); /* an unhurried one that has come home */

/* ---- a large body, which is never in memory as a whole ---- */

/* It grows in a file of its own, block by block, until it is appended to the log. The file is gone when nobody has a reference;
 * after a crash, too. One at a time makes it grow, any may read meanwhile. */
struct blob_draft *blob_draft_new(struct blob_log *b); /* nothing is on disk yet */
struct blob_draft *blob_draft_ref(struct blob_draft *d);
void blob_draft_unref(struct blob_draft **d); /* before the log is closed. NULL is fine */
/* To a thread of the log where drafts grow, so that no other has to wait for the disk. It runs what is posted in order. */
void blob_draft_post(struct blob_log *b, struct task *t);

/* What the encoder has packed so far goes to the file, and the encoder is empty. ERR_NOSPACE, ERR_IO, ERR_TOOBIG: it is of
 * no use any more. For blob_draft_post. */
int blob_draft_write(struct blob_draft *d, struct blob_encoder *e);
void blob_draft_end(struct blob_draft *d, const struct body_hash *hash); /* that was all */
void blob_draft_until(struct blob_draft *d, int64_t until_ms);           /* as blob_record_keep; not 0 */
uint64_t blob_draft_size(struct blob_draft *d);                          /* octets so far */
struct body_hash blob_draft_name(struct blob_draft *d);                  /* all zero until it has ended */

/* On its way to another node it goes in pieces, of some blocks each: those from that octet on. *next_r: where the next one
 * begins. Behind the last one its header comes, as soon as it has ended and until_ms is known. May wait for the disk. */
int blob_draft_read(struct blob_draft *d, uint64_t from, struct bytes **piece_r, uint64_t *next_r);
bool blob_draft_more(struct blob_draft *d, uint64_t from); /* is there a piece? */
/* The same of a body in the log, whose until_ms is not told; from: a multiple of BLOB_BLOCK, or its size. As blob_read. */
int blob_piece_read(struct blob_log *b, const struct body_hash *hash, uint64_t from, struct bytes **piece_r);
/* Bytes of its record in the log; 0: it is not there (yet). */
uint64_t blob_length(struct blob_log *b, const struct body_hash *hash);
/* The same, and its until_ms: up to two hours after the body was last stored or referenced here. */
uint64_t blob_length_until(struct blob_log *b, const struct body_hash *hash, int64_t *until_ms_r);
/* The octets of a piece, checked; none: it is the header. ERR_CORRUPT, ERR_PROTOCOL. */
int blob_piece_unpack(struct slice piece, struct bytes **octets_r);
/* The other end: checks and hashes what came, and adds it. *whole_r: that was the header, and it has ended. ERR_CORRUPT,
 * ERR_PROTOCOL, or as blob_draft_write. For blob_draft_post. */
int blob_draft_take(struct blob_draft *d, struct slice piece, bool *whole_r);

/* The process must end: bodies cannot be written any more, or their index has failed. Any thread. */
bool blob_failed(struct blob_log *b);

/* Any thread; may read from disk (use the compute pool where a miss would block a loop). What is still being appended
 * is read too: a body that rode in a command is shown to clients before the log has synced it. 0, ERR_NOTFOUND,
 * ERR_CORRUPT (also for a read error of the disk; the body is then noted as missing, blob_has says false, and an append
 * heals it).
 */
int blob_read(struct blob_log *b, const struct body_hash *hash, struct bytes **body_r);
/* Octets of a body, from `at` on: whole blocks. */
struct blob_range {
    struct bytes *octets; /* one reference; empty behind the body's end */
    uint64_t at, size;    /* size: of the body */
};
/* The blocks that hold [from, from + count), as far as the body goes; only these are read. Else as blob_read. */
int blob_range_read(struct blob_log *b, const struct body_hash *hash, uint64_t from, uint64_t count,
                    struct blob_range *r);
/* The same for a loop: of a small body that the kernel has in memory, and for a block at most. False: not so. */
bool blob_range_at_hand(struct blob_log *b, const struct body_hash *hash, uint64_t from, uint64_t count,
                        struct blob_range *r);
/* Its until_ms is 0, so the record of a body is the same on all nodes. */
int blob_record_read(struct blob_log *b, const struct body_hash *hash, struct bytes **record_r);
bool blob_has(struct blob_log *b, const struct body_hash *hash);
bool blob_waits(struct blob_log *b, const struct body_hash *hash); /* its record is in memory, to be appended */
/* Reads a body from the disk, bypassing the page cache, and compares it with its checksums and SHA-256. Blocks; any thread.
 * 0: intact, still queued for writing, or rewritten from a copy in memory. ERR_NOTFOUND: not in the index. ERR_CORRUPT: it is
 * marked as missing now. Any other error: it could not be checked, or not be rewritten. */
int blob_verify(struct blob_log *b, const struct body_hash *hash);
/* The state refers to it from this time of its on. ERR_NOTFOUND: it is not here. Durable a little later, when the state
 * itself keeps the body. */
int blob_keep(struct blob_log *b, const struct body_hash *hash, int64_t until_ms);

/* Missing bodies: referenced by the state and not (readably) here. Any thread. Durable with the next step of the index.
 * A body that is here is not noted. */
void blob_missing_add(struct blob_log *b, const struct body_hash *hash);
/* The state no longer refers to it (or never did: damage may name a body of which nobody ever heard). */
void blob_missing_drop(struct blob_log *b, const struct body_hash *hash);
uint64_t blob_missing_count(struct blob_log *b);
/* Up to max hashes, in order from after `after` (NULL: start). Returns how many. An append removes its hash. The list is
 * complete only if blob_failed is false afterwards. */
size_t blob_missing_list(struct blob_log *b, const struct body_hash *after, struct body_hash *out, size_t max);

/* True when notes of missing bodies may lack some: the node crashed, or damage was found that names no body. The node
 * then compares all references of the state (store_content_each) with blob_has, calls blob_missing_add for what lacks,
 * and says done. Stays true over restarts until then. */
bool blob_recheck_needed(struct blob_log *b);
void blob_recheck_done(struct blob_log *b);
/* Makes notes and touches so far durable. Any thread; blocks for some syncs. 0 or ERR_IO, ERR_NOSPACE. */
int blob_index_flush(struct blob_log *b);

/* Frees space: segments of which less than half is live are copied out and removed. is_live says whether the state
 * refers to a body; time_ms: the state's, from before the first look. One segment a call; returns bytes freed, 0 when no
 * segment is sparse. Own (background) thread of the caller, one at a time. */
uint64_t blob_collect(struct blob_log *b, int64_t time_ms, bool (*is_live)(void *arg, const struct body_hash *hash),
                      void *arg);
/* The same with tiering. is_live is false for a cold body, and such a body also goes if its until_ms is less than linger_ms
 * ahead (store/tiering.h). */
uint64_t blob_collect_tiered(struct blob_log *b, int64_t time_ms,
                             bool (*is_live)(void *arg, const struct body_hash *hash), int64_t linger_ms,
                             bool (*is_cold)(void *arg, const struct body_hash *hash), void *arg);
/* Only for a log that is a cache: removes the oldest full segment, and its bodies whose until_ms is 0. Returns the bytes
 * freed, 0 if there is no such segment. The thread of blob_collect. */
uint64_t blob_evict_oldest(struct blob_log *b);
/* A copy of another node's state has taken the place of ours: what was judged by the old one does not count any more.
 * Before its references are compared with the bodies here. */
void blob_state_replaced(struct blob_log *b);

/* Is the index on disk what was written? ERR_CORRUPT, with where in e: the process must end; the next opening makes the
 * index anew from the segments. ERR_CANCELED; else it cannot be told. Any thread; watch may be NULL. */
int blob_check(struct blob_log *b, const struct store_watch *watch, struct err_detail *e);
/* Without opening it. live: another process may have it open. */
int blob_check_files(const char *dir, bool live, const struct store_watch *watch, struct err_detail *e);

struct blob_audit {
    uint64_t bodies;     /* that the metadata store refers to */
    uint64_t missing;    /* of those, not in the index */
    uint64_t unreadable; /* in the index, but corrupt or in a missing or truncated file */
    uint32_t segment;    /* of the first unreadable one */
};
/* Verifies all referenced bodies in a data directory whose metadata and index have passed their checks. Changes nothing;
 * keeps all hashes in memory. live: as above. ERR_CORRUPT: DIR/bodies is gone; other errors: it could not finish. */
int blob_audit(const char *dir, bool live, struct blob_audit *result_r, struct err_detail *e);

struct blob_stats {
    uint64_t bodies, bytes, segments, appends, syncs, corrupt;
    uint64_t free_bytes;     /* on the file system */
    int64_t oldest_write_ms; /* how long the oldest append has been under way; for the watchdog */
};
void blob_stats(struct blob_log *b, struct blob_stats *st_r);
/* Times each write and sync of the log. */
struct io_timer;
struct io_timer *blob_sync_timer(struct blob_log *b);

#endif
