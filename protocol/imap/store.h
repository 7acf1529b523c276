/* STORE commands, and batches of pipelined ones. A batch's writes run concurrently, so that they share their round trips; when all
 * have ended, the commands are answered one by one, in order. docs/internals/replication.md, "Pipelined commands", has the safety
 * argument. On the session's thread. */
#ifndef PROTOCOL_IMAP_STORE_H
#define PROTOCOL_IMAP_STORE_H

#include "protocol/imap/internal.h"

enum { STORE_BATCH_COMMANDS_MAX = 32, STORE_BATCH_MESSAGES_MAX = 128 };

struct imap_store {
    struct imap_set set;
    bool conditional, silent;
    uint64_t unchanged_since;
    enum store_mode mode;
    struct imap_flags flags;
    struct uid_set uids;
    struct buf modseqs, overwritten;
    struct imap_write write;
    struct imap_store *next; /* in its batch */
    const char *tag;         /* of one that follows the first; IMAP_TAG_MAX + 1 bytes */
};
/* Reads the arguments into s, which is all zero. False: a->error says why. */
bool imap_store_args(struct imap_store *s, struct imap_args *a);
void imap_store_close(struct imap_store *s);

/* The first STORE is the session's current command, and lives in the session's arena. The others live in the batch's. */
struct imap_store_batch {
    struct arena arena;
    const struct imap_command *command; /* STORE or UID STORE, the same for all */
    struct imap_store *unanswered;      /* those after the current command */
    unsigned writing;                   /* writes that have not ended */
    struct uid_set uids;                /* of all successful writes, */
    struct buf modseqs;                 /* and their MODSEQs, ascending, u64 each */
    struct buf overwritten;             /* of all writes */
};
/* Consumes the STOREs at the start of im->unread that commute with `first` and with each other, and links them to it.
 * first->uids must be resolved. NULL: there are none. */
struct imap_store_batch *imap_store_batch_gather(struct imap *im, struct imap_store *first);
/* Records that the write of s has ended. True: it was the last. */
bool imap_store_batch_written(struct imap_store_batch *b, const struct imap_store *s);
void imap_store_batch_free(struct imap_store_batch **b); /* no write may be under way; NULL is fine */

/* After a command of im->stores has ended: makes the next one the current command. False: there is none, and the batch is freed. */
bool imap_store_next(struct imap *im);

#endif
