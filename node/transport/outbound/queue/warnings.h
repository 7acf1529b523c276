/* Users who have little room left hear of it by mail, once (store/apply/quota.c decides when). The leader's node writes it: a command puts
 * the letter into INBOX and notes that it is done, both or neither, so another leader tells nobody again. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_WARNINGS_H
#define NODE_OUTBOUND_QUEUE_WARNINGS_H

#include "node/transport/outbound/queue/command.h"

struct warnings {
    struct ground *ground;
    struct queue_command command;
    uint64_t account; /* who is told now */
};
void warnings_tick(struct warnings *w); /* a run of its background job */

#endif
