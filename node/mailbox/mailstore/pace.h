/* A step is small, but a user has many connections. So a write's commands go to the log at a pace:
 *
 *   a COPY that is gathered: two of an account at a time, as no quota counts it before its end
 *     └► a large step: one of an account at a time, so that others' writes wait for one, not for one a connection
 *          └► steps of upkeep, if there are any to do: nobody makes and deletes messages faster than they are cleared away
 *               └► the command
 *
 * Each node by itself. Most deliveries, and writes of a few messages, pass at once; deliveries with very long summaries are of one
 * account together. On the write's loop. */
#ifndef NODE_MAILSTORE_PACE_H
#define NODE_MAILSTORE_PACE_H

#include "node/core/runtime/proposal.h"
#include "node/core/runtime/services.h"
#include "protocol/backend.h"

struct pace {
    struct services *services;
    uint64_t account;
    bool gathers, large;
    unsigned leaves; /* what each of its commands may leave for upkeep, in messages */
    struct ticket copy, step;
    bool has_copy;
    unsigned owed; /* steps of upkeep */
    struct propose *command;
    struct proposal upkeep;
};

void pace_init(struct pace *p, struct services *s, const struct write *w);
/* Instead, for a WRITE_COMMAND: it touches so many messages, and makes so many. */
void pace_weigh(struct pace *p, uint64_t messages, uint64_t made);
/* As replication_propose, with a deadline. When the command has come home: pace_step_end. */
void pace_propose(struct pace *p, struct propose *command);
void pace_step_end(struct pace *p);
void pace_close(struct pace *p); /* no command is under way */

#endif
