/* A write of many messages goes as many commands, each a step that the state machine keeps small (STORE_STEP, Result.next):
 * others' writes go between them. Pure but for the clock, which says when the session hears of progress. */
#ifndef NODE_MAILSTORE_COMMAND_STEPS_H
#define NODE_MAILSTORE_COMMAND_STEPS_H

#include "protocol/backend.h"

enum { STEP_RANGES_MAX = 1000 }; /* of UIDs in one command */

struct write_steps {
    struct uid_set uids; /* of the next command; its ranges are in `ranges` */
    struct uid_range ranges[STEP_RANGES_MAX];
    bool more;       /* there are UIDs behind those */
    uint64_t staged; /* a copy that is gathered; 0: none */
    uint64_t done;   /* messages */
    int64_t told_ms;
};

/* Does the write go in steps? */
bool steps_write(const struct write *w);
/* Which UIDs the first command, or the next one from `from` on, is about. */
void steps_begin(struct write_steps *s, const struct write *w);
/* After a command: next as in Result.next. False: that was the last one. */
bool steps_go_on(struct write_steps *s, struct write *w, uint32_t next);

#endif
