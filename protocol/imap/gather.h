/* What SORT and THREAD have in common: the messages that a search found are read once more, in the order of the mailbox, and
 * something is made of all of them. On the pool, in pieces, with memory that the backend has for such commands.
 *
 *   gather_begin ──► begin ──► each, each … ──► step, step … ──► answer
 *                └─► no memory, too much processor time: NO [LIMIT]
 *
 * Memory that others want is let go of at once, whether the client reads or not. Amid the answer that ends the connection. */
#ifndef PROTOCOL_IMAP_GATHER_H
#define PROTOCOL_IMAP_GATHER_H

#include "protocol/imap/search.h"

struct gather;
struct gather_ops {
    /* On the pool. Says what is to be read, if anything. */
    void (*begin)(struct gather *g);
    /* number: as the command has it, UID or sequence number. */
    void (*each)(struct gather *g, uint32_t number, const struct message_info *m, struct slice summary);
    /* All are read: a piece of some milliseconds. False: there is nothing left to do. */
    bool (*step)(struct gather *g);
    uint64_t (*held)(const struct gather *g); /* octets of memory */
    /* On the loop. */
    void (*answer)(struct gather *g);
    void (*close)(struct gather *g);
};

struct gather {
    const struct gather_ops *ops;
    struct imap *im;
    struct search_answer *answer;
    void (*before_cleanup)(struct imap *im); /* of the search; its data is `answer` */
    struct backend_compute compute;
    bool worked, revoked; /* the pool is through; the memory is wanted by others */
    /* The pool's, while it works. */
    struct backend *backend;
    struct backend_memory *memory;
    uint64_t account, mailbox, taken;
    bool uid, begun, all_read;
    bool no_summaries;  /* set by the caller: `each` gets empty ones */
    bool lacking;       /* memory; `each` may say so, too */
    struct uid_set map; /* the mailbox's may go away with the connection */
    struct imap_cursor cursor;
    struct backend_view *view; /* in a piece */
    uint32_t left;             /* of it */
};
/* From a search's `found`. g is in the command's arena, and its other fields are the caller's to fill. */
void gather_begin(struct imap *im, struct gather *g, const struct gather_ops *ops);
/* From begin or step: these messages are read before the next step. The set stays until then. */
void gather_read(struct gather *g, const struct uid_set *uids);
/* A step has read a message by itself: less is left of the piece. */
void gather_spend(struct gather *g, struct slice summary);
/* Lets go of g: im->data is the search's answer again. */
void gather_end(struct gather *g);
/* After that: ends the command, as there is no memory for it. */
void gather_give_way(struct imap *im);

#endif
