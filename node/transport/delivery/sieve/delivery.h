/* Sieve for one incoming message: runs the recipients' scripts and turns their actions into the effects of a Deliver command.
 *
 *   sieve_delivery_plan ─► the scripts of one account after the other: cheap ones at once, others on the compute pool
 *                       ─► new message bodies go to a majority ─► done
 *   sieve_delivery_pack ─► (the caller proposes the command) ─► sieve_delivery_committed ─► sieve_delivery_secure ─► done
 *
 * A plan covers as many accounts as fit into one command; the caller plans again for the rest. All calls are made on the
 * session's worker. */
#ifndef NODE_DELIVERY_SIEVE_DELIVERY_H
#define NODE_DELIVERY_SIEVE_DELIVERY_H

#include "node/transport/delivery/body_in.h"
#include "node/transport/delivery/notes.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/worker_backend.h"

/* ---- what the deliveries of a node share: services.sieve ---- */

struct sieve_service *sieve_service_new(size_t cache_bytes_max, struct metrics *m);
void sieve_service_free(struct sieve_service **s); /* NULL is fine */

/* ---- one message ---- */

/* False if no script applies to the accounts of this write, which costs a few lookups. *index_r: the log index at which that was
 * so, for Deliver.sieve_as_of; 0 if there is nothing to check. */
bool sieve_delivery_wanted(struct store *store, const struct write *w, uint64_t *index_r);

/* All of it must outlive the delivery. */
struct sieve_delivery_config {
    struct worker_backend *worker;
    const struct write *write;
    const struct body_ending *message;
    uint64_t size;
    int64_t queue_lifetime_ms;
    void *arg;
};
/* Never called before the function that it completes has returned. */
typedef void sieve_delivery_done(void *arg, int status);

struct sieve_delivery;
struct sieve_delivery *sieve_delivery_new(const struct sieve_delivery_config *c);
void sieve_delivery_free(struct sieve_delivery **d); /* not while `done` is pending; NULL is fine */

/* Drops the last plan and makes one for write->accounts[first] and at most count - 1 further accounts. Status: 0, ERR_NOSPACE,
 * ERR_CANCELED or ERR_UNAVAILABLE. Returns that, or ERR_BUSY if `done` will be called with it. */
int sieve_delivery_plan(struct sieve_delivery *d, unsigned first, unsigned count, sieve_delivery_done *done);
/* How many accounts the plan covers; at least one. */
unsigned sieve_delivery_planned(const struct sieve_delivery *d);
/* Sets the effects and their bodies in the command. They are valid until the next plan. */
void sieve_delivery_pack(struct sieve_delivery *d, struct Merlion__Deliver *command);
/* The command took effect, with this packed result. Sets the rejections in the write's envelope, counts, logs, and lists what
 * happened for the trace, valid until the next plan. */
struct notes_sieve sieve_delivery_committed(struct sieve_delivery *d, struct slice result);
/* Replicates the new bodies again if the voters have changed (propose.voters). False: nothing to do, and no `done` follows. */
bool sieve_delivery_secure(struct sieve_delivery *d, uint64_t voters, sieve_delivery_done *done);

#endif
