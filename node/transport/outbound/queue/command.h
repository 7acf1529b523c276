/* One command of the runner at a time: packed, proposed, and its answer unpacked. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_COMMAND_H
#define NODE_OUTBOUND_QUEUE_COMMAND_H

#include "node/core/background/job.h"
#include "node/transport/outbound/queue/deliver/ground.h"
#include "node/core/runtime/proposal.h"

struct queue_command {
    struct ground *ground;
    struct proposal proposal;
    /* status: of getting it committed, else the result's own. r: NULL when not committed. */
    void (*done)(struct queue_command *c, int status, const Merlion__Result *r);
    bool busy, is_answered;
    int commit_status;
};

/* Not while it is busy. m is the caller's. done may be NULL. */
void queue_command_send(struct queue_command *c, struct ground *g, const Merlion__Command *m,
                        void (*done)(struct queue_command *c, int status, const Merlion__Result *r));
/* The same, with one setting. */
void queue_setting_send(struct queue_command *c, struct ground *g, const char *name, struct slice value,
                        void (*done)(struct queue_command *c, int status, const Merlion__Result *r));
/* As the result of a background job: whether the last command was committed, once; then BACKGROUND_IDLE. */
int queue_command_outcome(struct queue_command *c);
/* This boot of this node, as commands name it. */
Merlion__QueueHolder queue_command_holder(const struct ground *g);

#endif
