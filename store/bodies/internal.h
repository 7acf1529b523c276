/* The inside of struct blob_log, for the files of the blob log alone. */
#ifndef STORE_BODIES_INTERNAL_H
#define STORE_BODIES_INTERNAL_H

#include "base/io_timer.h"
#include "base/worker.h"
#include "store/bodies/index.h"
#include "store/bodies/segment.h"
#include "store/bodies/spout.h"

/* A record on its way from a sparse segment to the end of the log. It goes through the writer like an append; `home` is
 * NULL. */
struct blob_move {
    struct blob_append append;
    struct body_hash hash;
    struct blob_place from; /* if the body is elsewhere by now, nothing is written */
};

enum { UNDER_WAY_LISTS = 1024 };

struct blob_log {
    struct blob_options o;
    char *dir;
    struct segment_set segments;
    struct blob_index index;

    pthread_mutex_t lock; /* all up to stop; held over no I/O */
    pthread_cond_t work, moved;
    struct task *head, **tail; /* appends that wait, oldest first */
    /* The records of those, of what is being written, and of unhurried ones without room, by their hashes. */
    struct list under_way[UNDER_WAY_LISTS];
    int64_t queue_since, writing_since; /* steady ms; 0: none */
    size_t moves;                       /* under way */
    bool hurry;                         /* somebody waits for one of those that wait */
    uint32_t seal;                      /* the segment that blob_writer_seal waits for; 0: none */
    bool stop;
    pthread_t thread;
    bool started;

    /* The writer's own. */
    struct segment *active;

    _Atomic bool failed; /* a sync failed: what is on disk is unknown, so nothing more may be acknowledged */
    _Atomic uint64_t appends, syncs, corrupt;
    _Atomic bool tight; /* blob_is_tight */
    struct io_timer sync_timer;
    _Atomic uint64_t states;  /* counts blob_state_replaced */
    _Atomic uint64_t drafts;  /* numbers them */
    _Atomic uint64_t drafted; /* octets on disk of those that there are */
    struct worker_thread drafter, keeper;

    /* The collector's own. */
    struct segment_use *use; /* by number, as last counted */
    size_t use_n;
    size_t exact_rows, sample_rows; /* an index of more than exact_rows is counted in samples */
    struct segment_use *census;     /* by number: the sums of all samples since the first hash */
    size_t census_n;
    struct body_hash sampled; /* the last hash of the last sample, while there is a census */

    _Atomic(struct segment_files *) unreconciled; /* the files at the opening, until blob_check has compared them */
};

/* recover.c: replays the segments behind the index's position, cuts a torn tail off. */
int blob_recover(struct blob_log *b, struct err_detail *e);
/* reconcile.c: marks bodies in missing or truncated files as missing. Before blob_recover. */
int blob_reconcile(struct blob_log *b, bool may_defer, struct err_detail *e);
/* While it is deferred: every row of a snapshot of the index, then the end. One thread. */
void blob_reconcile_row(struct blob_log *b, struct slice key, const struct blob_place *place);
int blob_reconcile_finish(struct blob_log *b, struct err_detail *e);
void blob_reconcile_free(struct blob_log *b);
/* verify.c: as blob_verify, but it changes nothing. dir_fd: of the segments. *row_r: the row that the result is about. */
int blob_row_verify(struct blob_index *x, int dir_fd, const struct body_hash *hash, struct blob_row *row_r);
/* collect.c: queues the moves and waits for them. */
void blob_moves_run(struct blob_log *b, struct blob_move *moves, size_t n);
/* writer.c */
void blob_writer_start(struct blob_log *b);
void blob_writer_stop(struct blob_log *b);
void blob_writer_queue(struct blob_log *b, struct blob_append *a);
/* Has the writer start a new segment if it still writes that one, and waits for it. False: it could not. */
bool blob_writer_seal(struct blob_log *b, uint32_t number);
/* May so many more bytes be written? ERR_NOSPACE. reserve_too: also those that are kept free for moves. */
int blob_space_check(struct blob_log *b, uint64_t bytes, bool reserve_too);
/* draft.c. A large one becomes a segment, durably: as blob_append's status; ERR_NOTFOUND: it was one, and is there no longer.
 * On the keeper. */
int blob_draft_keep(struct blob_draft *d);
struct record_header blob_draft_header(struct blob_draft *d); /* it has ended */
/* What follows the header, for another file. */
int blob_draft_copy(struct blob_draft *d, struct spout *to);
/* A copy of a record that is under way, or NULL. What is not found here, and was not in the index before, may be there
 * now. */
struct bytes *blob_writer_record(struct blob_log *b, const struct body_hash *hash);
/* The body at that place is damaged: forgets the place, notes it as missing, logs. */
void blob_damaged(struct blob_log *b, const struct body_hash *hash, const struct blob_place *place);
/* Reads a record, checksum checked. 0; ERR_CORRUPT; ERR_NOTFOUND when its segment is gone. */
int blob_place_read(struct blob_log *b, const struct body_hash *hash, const struct blob_place *place,
                    struct bytes **record_r);

static inline bool blob_place_eq(const struct blob_place *a, const struct blob_place *b)
{
    return a->segment == b->segment && a->offset == b->offset;
}

#endif
