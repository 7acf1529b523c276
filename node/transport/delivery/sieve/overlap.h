/* Gives each local account a message once, however many redirects lead to it. It belongs to the thread that has the plan.
 *
 * A redirect leaves out an account that is a direct recipient, or that an earlier redirect has reached. In doubt the account gets
 * a second copy. A user who stores no copy, and whose redirect was left out, keeps the message after all if the other account
 * rejects it or only passes it around in a circle. */
#ifndef NODE_DELIVERY_SIEVE_OVERLAP_H
#define NODE_DELIVERY_SIEVE_OVERLAP_H

#include "base/buf.h"

struct sieve_delivery;
struct visit;

/* What an account did with the message. */
enum fate {
    FATE_PENDING,  /* its scripts have not run, or have only redirected to accounts that are pending */
    FATE_ACCEPTED, /* stored, discarded or sent out, by itself or by an account that it redirected to */
    FATE_REJECTED,
};

/* All zero is an empty one. It outlives the plans. */
struct overlap {
    struct arena arena;
    enum fate *direct;      /* by index in write->accounts; NULL if there is only one */
    struct claim **buckets; /* by account */
    struct claim *newest;
    struct buf reliances; /* struct reliance, of the plan */
    unsigned plans;       /* made for the current part */
    unsigned checks;      /* of scripts for envelope tests, for the current recipient */
};

/* Before a plan that starts at write->accounts[first], while d->first is still that of the last one. */
void overlap_plan_begin(struct sieve_delivery *d, unsigned first);
/* Adds the keeps for redirects that were left out in vain. */
void overlap_plan_end(struct sieve_delivery *d);
/* After the visits have their results: forgets the redirects that were not carried out. */
void overlap_committed(struct sieve_delivery *d);
void overlap_close(struct overlap *o);

void overlap_root_begin(struct sieve_delivery *d, struct visit *v);
/* The effects of the current recipient are dropped. */
void overlap_root_drop(struct sieve_delivery *d);

/* Whether a redirect of v can leave the account out. is_only_copy: v does not store the message. */
bool overlap_covers(struct sieve_delivery *d, struct visit *v, uint64_t account, struct slice address,
                    bool is_only_copy);
/* The next send of v redirects to the account. next: the account's visit, or NULL if it runs no scripts. */
void overlap_claim(struct sieve_delivery *d, struct visit *v, uint64_t account, struct slice address,
                   struct visit *next);
/* Sets the fate of v's account, and of those that redirected to it, where that is still pending. */
void overlap_accept(struct visit *v);

#endif
