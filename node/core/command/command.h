/* A session's write as a packed merlion.Command, and its packed merlion.Result back. */
#ifndef NODE_MAILSTORE_COMMAND_COMMAND_H
#define NODE_MAILSTORE_COMMAND_COMMAND_H

#include "node/core/command/steps.h"

struct Merlion__Body;
struct Merlion__Deliver;
struct Merlion__Enqueue;
struct Merlion__Waiting;

struct command_body {
    const struct body_hash *hash;
    uint64_t size;
    struct slice summary;
    struct slice record; /* empty: sent ahead, */
    int64_t until_ms;    /* and kept so long for this command (body_put) */
};

struct Merlion__Command;
struct Merlion__Result;

/* What a command is made of, beside the write itself. */
struct command_parts {
    const struct command_body *bodies; /* one for each of w->messages */
    struct Merlion__Enqueue *enqueue;  /* of a delivery with recipients elsewhere (command_queue.h), else NULL */
    struct Merlion__Deliver *journal;  /* of a delivery: its report (journal.h), else NULL */
    struct Merlion__Waiting *waiting;  /* of a delivery (command_queue.h), else NULL */
    uint8_t (*told)[WRITE_RECEIPT];    /* answers that have arrived, told_n of them */
    size_t told_n;
    char **places;                        /* of a delivery: names of mailboxes, one an account; NULL: INBOX */
    bool again;                           /* a delivery that may be a retry, and has waited */
    uint64_t again_of;                    /* for which one: Deliver.again_of */
    const struct Merlion__Deliver *sieve; /* of a delivery: has its Sieve members, else NULL */
    const struct write_steps *step;       /* of STORE, COPY and EXPUNGE */
    struct slice member;                  /* of RIGHTS: write.name as the store spells it; empty: as it is */
};
struct Merlion__Body *command_body_pack(struct arena *a, const struct command_body *in);
/* The command points into the arena, w and parts. Without id and time: replication adds them. */
void command_make(struct arena *a, const struct write *w, const struct command_parts *parts,
                  struct Merlion__Command *c_r);

struct command_outcome {
    uint64_t id;   /* what was made, a mailbox or an item of the queue; 0: none */
    uint32_t next; /* Result.next and staged */
    uint64_t staged;
    /* DELIVER: where the message lies, for each account: mailbox 0 is INBOX, uid 0 nowhere. The caller's to free */
    struct command_place {
        uint64_t mailbox;
        uint32_t uid;
        bool waits; /* in the queue, until the account has room */
    } * places;
    size_t place_n;
};
/* Fills w's results, or adds to them. */
void command_result(const struct Merlion__Result *r, struct write *w, struct command_outcome *o_r);

#endif
