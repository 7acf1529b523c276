/* Takes the event of an unwanted invitation out of its recipient's calendar, and puts it back. Nobody is answered. */
#ifndef NODE_SCHEDULING_WITHDRAWAL_H
#define NODE_SCHEDULING_WITHDRAWAL_H

#include "node/core/runtime/services.h"
#include "protocol/mime/verdict.h"

struct withdrawal {
    uint64_t account;
    bool is_undo;
    bool is_purge; /* sets DAV_ITEM_PURGED, or restores only an event that has it */
    /* Of the message. */
    struct slice calendar; /* its calendar part, decoded */
    struct slice from;
    struct sender_verdict verdict;
    int64_t received_ms;

    bool has_changed; /* false: the calendar has no event that is this message's */
    int status;
};
/* Blocks, so it does not belong on a loop. Returns w->status. After an error it can be repeated. */
int withdrawal_run(struct services *services, struct withdrawal *w);

#endif
