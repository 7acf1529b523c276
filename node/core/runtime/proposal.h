/* Proposes a command to the cluster and delivers its result: by a callback on a loop, or to a thread that waits.
 * A proposal belongs to the thread of its home queue. It cannot be canceled, so it must stay until it has ended. */
#ifndef NODE_RUNTIME_PROPOSAL_H
#define NODE_RUNTIME_PROPOSAL_H

#include "replication/replication.h"
#include "store/command.pb-c.h"

struct proposal;
struct waiter;

/* If the command was applied, `result` is its result and `status` is result->status. Otherwise `result` is NULL, and `status` is
 * that of struct propose (ERR_TIMEOUT: the outcome is unknown), or ERR_PROTOCOL if the result cannot be decoded.
 * `result` and its packed form, p->propose.result, are valid during the call. The callback may free or reuse p. */
typedef void proposal_callback(struct proposal *p, int status, const Merlion__Result *result);

struct proposal {
    struct propose propose; /* afterwards: status, index, seq and voters */
    proposal_callback *done;
};

/* Packs the command, which stays the caller's, and proposes it. `done` runs once, from `home`, never inside this call.
 * deadline_ms: on the steady clock; 0: as long as a client's write. */
void proposal_send(struct proposal *p, struct replication *r, struct task_queue *home, const Merlion__Command *command,
                   int64_t deadline_ms, proposal_callback *done);
/* The first half of proposal_send. The caller must then pass p->propose to replication_propose, or set its status to an error
 * and post its task. */
void proposal_prepare(struct proposal *p, struct task_queue *home, const Merlion__Command *command, int64_t deadline_ms,
                      proposal_callback *done);

/* For a thread that blocks: begins any number of proposals, calls waiter_wait, and then proposal_end for each. */
void proposal_begin(struct proposal *p, struct replication *r, struct waiter *w, const Merlion__Command *command,
                    int64_t deadline_ms);
/* Status and result as for the callback. The caller frees the result with merlion__result__free_unpacked; result_r may be NULL. */
int proposal_end(struct proposal *p, Merlion__Result **result_r);

#endif
