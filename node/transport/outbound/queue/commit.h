/* Outcomes of legs, committed: they gather for a moment and while a command is under way, then all go down in one
 * (QueueOutcome). One whose fate is not known is proposed again: a second time changes nothing.
 *
 *   commit_add ─► gathering ─► sent ─► committed          refused by the state machine: alone, then without its notice,
 *                    ▲──────────┴─► lost                  then kept until its lease is over: lost
 *
 * The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_COMMIT_H
#define NODE_OUTBOUND_QUEUE_COMMIT_H

#include "node/transport/outbound/queue/command.h"

/* Of one leg, which embeds it. */
struct commit {
    struct list place;
    Merlion__QueueLegOutcome *outcome; /* the leg's, until one of the events below; NULL: none yet */
    size_t bytes;
    int64_t since_ms;
    bool alone; /* in a command of its own */
};

struct commits;

/* Set by who owns the legs; the first two may free the leg. */
struct commit_events {
    void (*committed)(struct commit *c, uint64_t voters); /* voters: propose.voters */
    void (*lost)(struct commit *c);                       /* the lease is gone: no outcome counts any more */
    bool (*late)(struct commit *c);                       /* refused as too late. True: commit_add comes again */
    void (*room)(struct commits *all);                    /* some were committed */
};

struct commits {
    struct ground *ground;
    const struct commit_events *events;
    struct queue_command command;
    uv_timer_t timer;
    struct list gathering, sent;
    unsigned gathering_n;
    struct list refused;
};

void commits_open(struct commits *all, struct ground *g, const struct commit_events *events);
void commits_close(struct commits *all); /* closes its handle; commits that are left are their owner's */
void commit_add(struct commits *all, struct commit *c, Merlion__QueueLegOutcome *o);
bool commits_pending(const struct commits *all);
void commits_tick(struct commits *all); /* about once a second */

#endif
