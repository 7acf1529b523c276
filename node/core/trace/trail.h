/* Following messages through the notes of all nodes.
 *
 *   words ──► notes that name them ──► their transactions: all notes of those
 *                                  └─► where the messages lie (mailbox, UID): what was done there ──► moved: where they lie now …
 *
 * Each round is one question to all nodes (search.h), until an answer has nothing new. Pure; one thread at a time. */
#ifndef NODE_TRACE_TRAIL_H
#define NODE_TRACE_TRAIL_H

#include "node/core/trace/note.h"
#include "node/core/trace/search.h"

enum {
    TRAIL_FIRST_MAX = 200, /* notes of the first round: the newest */
    TRAIL_STEPS_MAX = 2000,
    TRAIL_PLACES_MAX = 1000,
    TRAIL_ROUNDS_MAX = 10,
    TRAIL_GAPS_MAX = 20, /* more are left out */
};

struct trail;
struct trail_config {
    int64_t since_ms, until_ms; /* when the message came */
    bool audit;                 /* operators' commands instead: one round */
    /* An account's INBOX; 0: it is gone. */
    uint64_t (*inbox)(void *arg, uint64_t account);
    void *arg;
};
struct trail *trail_new(const struct trail_config *c);
void trail_free(struct trail **t); /* NULL is fine */
/* A word: the notes of the first round have a key of each. At most SEARCH_TERMS_MAX; then NULL. */
struct keys *trail_word(struct trail *t);
/* An account that a word names: of a message to many, only its part is told, unless it sent the message. */
void trail_account(struct trail *t, uint64_t account, struct slice address);

/* What is to be asked now. False: all is known that can be. */
bool trail_next(struct trail *t, struct search_query *q_r);
/* An answer to that, as trace_search gives it. */
void trail_take(struct trail *t, uint64_t node, struct slice answer);
/* Are there older ones that were left out? */
bool trail_has_more(const struct trail *t);

struct trail_step {
    uint64_t node;
    uint64_t order;        /* among those of the same millisecond */
    struct note_view note; /* valid as long as the trail */
};
/* In the order of time. */
size_t trail_steps(struct trail *t, const struct trail_step **steps_r);
/* Is that account's part of this note told? */
bool trail_tells(const struct trail *t, const struct trail_step *s, uint64_t account);

/* When a node lost notes, and may have done something that is not told here. */
struct trail_gap {
    uint64_t node;
    int64_t first_ms, last_ms;
    char departed[64]; /* if not empty, the gap is all that the node of this name had noted until last_ms */
};
size_t trail_gaps(const struct trail *t, const struct trail_gap **gaps_r);

/* Where messages lay, or lie. */
struct trail_place {
    uint64_t mailbox;
    uint32_t uid;
    const struct trail_step *mail; /* how it came in */
    bool left;                     /* it was moved or removed: a note says so */
    bool read;                     /* for whoever goes through the changes */
    uint64_t account;
};
size_t trail_places(struct trail *t, struct trail_place **places_r);
/* The places that a change is about, one after the other, from *at = 0 on; NULL: that were all. */
struct trail_change {
    uint64_t mailbox;
    struct uid_set uids;
    uint32_t beyond; /* 0, or from this UID on it may be about any */
};
void trail_change_read(const struct note_view *v, struct trail_change *c_r);
void trail_change_close(struct trail_change *c);
struct trail_place *trail_change_place(struct trail *t, const struct trail_change *c, size_t *at);

#endif
