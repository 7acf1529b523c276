/* Deliveries whose answer went out to a client that was still there: a moment later the cluster may be told, which then
 * forgets them (store/apply/retry.c). Any thread. */
#ifndef NODE_DELIVERY_ANSWERS_H
#define NODE_DELIVERY_ANSWERS_H

#include "protocol/backend.h"

enum {
    ANSWERS_TOLD_MAX = 64, /* with one command */
    ANSWER_RIPE_MS = 500,  /* from the answer until it is told of */
    ANSWER_WAIT_MS = 2000, /* how long a message that may be a retry waits for that: ripe, the next look, a commit */
};
struct answers;
struct answers *answers_new(void);
void answers_free(struct answers **a);
void answers_add(struct answers *a, const uint8_t receipt[WRITE_RECEIPT], int64_t now_ms);
/* Takes the ripe ones out; returns how many. */
unsigned answers_take(struct answers *a, int64_t now_ms, uint8_t out[][WRITE_RECEIPT], unsigned max);
/* The command that was to tell of them failed. */
void answers_put_back(struct answers *a, uint8_t in[][WRITE_RECEIPT], unsigned n, int64_t now_ms);

#endif
