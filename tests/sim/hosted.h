/* Domain limits and suspension in the simulation (plan.hosted): client_hosted.c proposes, check_hosted.c judges.
 *
 * The domains "h0.test" and "h1.test" have the users "p0" to "p3", who come and go, submit mail, and get none. The storage quota
 * is that of sim.test, the domain of all other sessions. Sessions play the leader's part and publish made-up measurements. */
#ifndef SIM_HOSTED_H
#define SIM_HOSTED_H

#include "tests/sim/check_model.h"

enum { HOSTED_DOMAINS = 2, HOSTED_LOCALS = 4, HOSTED_PPM = 400000 };

/* Are users also created hidden, and activated (store/hidden.h)? */
static inline bool hosted_hides(void)
{
    return sim_seed % 100000 >= 790;
}

struct client;
void client_hosted(struct client *c);
/* Makes one of those users the submitter of a message with remote recipients. */
void client_hosted_submit(Merlion__Deliver *d);
/* Lets the copies for full accounts wait for a few seconds. */
struct waiting_entry {
    Merlion__Waiting waiting;
    Merlion__Enqueue envelope;
    Merlion__QueueRecipient named, *named_list;
};
void client_hosted_wait(struct client *c, Merlion__Deliver *d, struct waiting_entry *e);

/* False: the command is for the other parts of the model. */
bool model_hosted_run(const struct run *run);
uint64_t model_hosted_account(unsigned domain, unsigned local); /* 0: none */
bool model_hosted_full(void);                                   /* sim.test */
bool model_hosted_fits_twice(uint64_t bytes);                   /* into the quota of sim.test */
void check_hosted_same(struct store_view *v);

#endif
