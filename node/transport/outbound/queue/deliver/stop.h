/* The automatic stop of an account's sending, whatever the evidence: failures, complaints, or the spam filter's rejections.
 *
 *   claim the mark ─► set no-sending ─► notify the user ─► notify the administrators ─► complete the mark
 *
 * The state machine then holds the account's queued mail as it becomes due. The mark (store/sending_stop.h) lets only one node
 * act, lets the leader finish the work of a node that died, and is what the condition `sender-stopped` shows. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_STOP_H
#define NODE_OUTBOUND_QUEUE_DELIVER_STOP_H

#include "node/core/runtime/services.h"

struct stop_request {
    struct services *services;
    struct task_queue *home; /* of the caller's thread */
    const char *hostname;    /* valid until `done` */
    uint64_t account;
    struct slice reason;     /* one line that follows "because"; copied */
    void (*done)(void *arg); /* once, also after a failure, and possibly inside stop_sending */
    void *arg;
};
void stop_sending(const struct stop_request *request);

/* For the leader: finishes one stop that was abandoned, or removes the mark of one that was lifted. request->account and
 * request->reason are ignored. False: there is nothing to do, and `done` does not follow. */
bool stop_upkeep(const struct stop_request *request);

#endif
