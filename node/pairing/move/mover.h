/* Drives one move from its source's leader (docs/internals/scaling.md). All that it must remember is replicated, so a new leader
 * simply starts another mover. Main loop. */
#ifndef NODE_MOVE_MOVER_H
#define NODE_MOVE_MOVER_H

#include "node/core/config/config.h"
#include "node/pairing/job.h"

#include <jansson.h>

/* Returns when the move of this record (record.h) has ended, or this node no longer leads. */
void mover_run(struct frame *job, const struct config *config, json_t *record);

#endif
