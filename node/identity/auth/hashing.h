/* Where passwords are hashed: threads of their own, and a queue that is bounded and fair.
 *
 * Who asks is a client address and an account. Of those that wait, all addresses and all accounts have a turn before any has
 * another: somebody who guesses stands behind himself, not before the others, with many connections or against one
 * account. When too many wait, the one whose turn is furthest off is refused. Any thread. */
#ifndef NODE_AUTH_HASHING_H
#define NODE_AUTH_HASHING_H

#include "base/list.h"
#include "node/core/runtime/compute.h"

#include <stdint.h>

struct hashing;
struct metrics;

struct hashing_job {
    struct compute_job job;   /* set task.run, home and work */
    uint64_t client, account; /* who asks; any numbers that tell them apart */
    int status; /* 0: the work was done; it was not: ERR_BUSY (too many wait), ERR_CANCELED (the node stops) */
    /* hashing.c's: */
    struct list item;
    struct hashing *hashing;
    void (*work)(struct compute_job *job);
    uint64_t turn;
    bool running;
};

struct hashing *hashing_new(unsigned threads, unsigned waiting_max, struct metrics *m);
/* The job belongs to the queue until it is posted home. With h NULL, as after hashing_free, it is canceled. */
void hashing_submit(struct hashing *h, struct hashing_job *j);
/* Finishes what is under way, cancels the rest. */
void hashing_free(struct hashing **h);

#endif
