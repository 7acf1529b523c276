/* Leases that nobody works on are voided: of this node's earlier boots by itself, of dead nodes and those that ran out
 * by the leader's node. And leases of this boot that nobody here knows of (a command whose answer was lost) are worked
 * on. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_VOID_H
#define NODE_OUTBOUND_QUEUE_VOID_H

#include "node/transport/outbound/queue/lease.h"

enum { VOIDS_UNKNOWN_MAX = 256 };

/* Leases of ours that the dispatcher does not know. */
struct unknown_legs {
    unsigned n;
    struct {
        uint64_t item;
        uint32_t leg;
    } legs[VOIDS_UNKNOWN_MAX];
};

struct voids {
    struct ground *ground;
    struct dispatch *dispatch;
    struct leases *leases;
    struct queue_command command;
    int64_t next_ms, sweep_next_ms, all_next_ms; /* steady, as all here */
    uint64_t stranger;                           /* holds leases and is no member (any more) */
    int64_t stranger_ms;                         /* seen first */
    bool own_clear;                              /* no leases of earlier boots, as far as was seen */
    struct unknown_legs unknown;                 /* at the last sweep */
};

void voids_open(struct voids *x, struct leases *l);
void voids_tick(struct voids *x, const struct replication_now *now); /* when ground->ready */

#endif
