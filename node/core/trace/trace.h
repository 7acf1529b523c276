/* What became of each message, and who changed what: a node's own notes, for `mailctl trace` and `mailctl audit`.
 *
 *   sessions, queue, admin ──trace_add──► a list in memory ──► thread ──► DIR/trace (files.h)
 *
 * Whoever notes something copies some hundred octets and goes on: no lock, no disk, no waking. The thread looks a few times a
 * second. Notes that come faster than the disk takes them, or find it full, are lost and counted; nothing else is. From when to when the
 * disk had no room is told to whoever asks (NOTE_GAP).
 *
 * Shares (trace_stream): what strangers were refused, and what clients change, pushes out no delivery; and of those two
 * nobody (note.source) writes more in an hour than a small part. */
#ifndef NODE_TRACE_TRACE_H
#define NODE_TRACE_TRACE_H

#include "node/core/runtime/metrics.h"
#include "node/core/cluster/questions.h"
#include "node/core/runtime/services.h"
#include "node/core/trace/note.h"

struct trace;

/* bytes: of all files together. The access record takes as much again. */
int trace_start(struct services *s, const char *data_dir, uint64_t bytes, struct metrics *m, struct trace **t_r);
/* No searches from now on; before the compute pool ends. NULL is fine. */
void trace_stop(struct trace *t);
/* Writes what waits. When nobody notes anything any more. */
void trace_free(struct trace **t);
/* Is anything kept? Any thread; false for NULL. */
bool trace_wants(const struct trace *t);
/* While the disk has no room but its reserve: some megabytes of notes go on, so that people hear why their mail was refused. */
void trace_disk_full(struct trace *t, bool full);
/* Says when it was and copies it. Any thread. NULL: nothing happens. */
void trace_add(struct trace *t, struct note *n);
/* Would trace_add keep a note from this source, or has the source used up its share of this hour? Any thread; true for NULL. */
bool trace_has_share(struct trace *t, enum note_kind kind, uint64_t source);
/* trace_add for a note that counts towards its source's share but is kept beyond it. */
void trace_add_always(struct trace *t, struct note *n);

/* 0, or how long it is until that source has a share of the audit log again. daily: the share is for a day, not an hour. */
int64_t trace_audit_wait_ms(struct trace *t, uint64_t source, bool daily);
/* For a note that its caller replicates: counts it towards its source's daily share. False: that is used up. */
bool trace_audit_charge(struct trace *t, const struct note *n);

/* Writes an audit note, and syncs it to disk. Any thread. */
struct trace_commit {
    struct task task; /* set run, and home */
    struct task_queue *home;
    struct note *note; /* the caller's, until it is done */
    bool failed;       /* result. False too if no audit log is kept */
    struct trace *trace;
    struct task write;
};
void trace_commit(struct trace *t, struct trace_commit *c);
/* The same while the node is stopped, with the arguments of trace_start. False: it has failed. */
bool trace_commit_offline(const char *data_dir, uint64_t bytes, struct note *n);
/* A number that changes after audit notes have reached their files, and a reader of those (files.h). Any thread. */
uint64_t trace_audit_written(const struct trace *t);
struct files_reader *trace_audit_read(const struct trace *t);
/* A reader of the notes about mail that has come in. Any thread. */
struct files_reader *trace_mail_read(const struct trace *t);

/* The access record (access_log.h). Any thread; the first is false for NULL. */
bool trace_access_is_on(const struct trace *t);
struct access_log *trace_access_log(const struct trace *t);
/* Copies a batch of its notes, of this node or another. They get the time of their arrival, so that each file is in order. */
void trace_access_keep(struct trace *t, struct slice notes);

/* Looks for something in this node's notes, those of a moment ago too. For the access record, on the main loop. */
struct trace_search {
    struct task task; /* set run, and home */
    struct task_queue *home;
    struct slice query;    /* search_query_write; the caller's until it is done */
    size_t octets_max;     /* of what is found */
    struct buf found;      /* result: u8 1 if there are older ones, then notes. The caller's to close */
    int status;            /* result: 0, or ERR_PROTOCOL */
    struct search *search; /* ours, as the rest is */
    struct buf gap;        /* the one that has not ended, and MARK_RECORDING */
    bool reads_access;
    struct trace *trace;
    struct task written;
    struct compute_job job;
};
void trace_search(struct trace *t, struct trace_search *s);
/* Answers QUESTION_TRACE from now on: asked are search_query_write's octets, the answer is as `found`. */
void trace_answer(struct trace *t, struct questions *q);

#endif
