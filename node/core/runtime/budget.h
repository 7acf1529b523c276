/* Octets of memory for messages that come in, finished or not, and for commands over many messages (SORT), over all sessions. While there is room everybody gets it.
 * When there is none, whoever holds most gives way: a claim of his is revoked for somebody who holds less than half as much,
 * and he is refused more. So many who hold much, and send on slowly or not at all, are in nobody's way.
 * Who: an account, or a stranger's address (struct backend_client). 0, nobody in particular, never gives way. */
#ifndef NODE_RUNTIME_BUDGET_H
#define NODE_RUNTIME_BUDGET_H

#include "base/list.h"

#include <stdint.h>

struct budget;
struct budget *budget_new(uint64_t octets);
void budget_free(struct budget **b);
uint64_t budget_used(struct budget *b);                 /* any thread */
bool budget_used_over(struct budget *b, unsigned part); /* more than 1 / part of it; any thread */

/* What one message holds. The owner's thread, all but revoke. */
struct holder;
struct budget_claim {
    /* It counts as given back from now on, and takes no more: let go of all of it. Once at most, on any thread, under the
     * budget's lock, never after budget_leave. */
    void (*revoke)(struct budget_claim *c);
    struct holder *holder; /* this and the rest are the budget's */
    struct list link;
    uint64_t octets;
    bool revoked, kept;
};
void budget_join(struct budget *b, struct budget_claim *c, uint64_t account, void (*revoke)(struct budget_claim *c));
bool budget_take(struct budget *b, struct budget_claim *c, uint64_t octets);
void budget_shrink(struct budget *b, struct budget_claim *c, uint64_t to); /* gives back what is above */
void budget_keep(struct budget *b, struct budget_claim *c);                /* revoked by now, or never */
void budget_leave(struct budget *b, struct budget_claim *c); /* gives back the rest. c->revoked stays as it is */
/* Would a new claim get so much? Any thread. */
bool budget_has(struct budget *b, uint64_t account, uint64_t octets);
/* The bytes of all the account's claims. Any thread. */
uint64_t budget_held(struct budget *b, uint64_t account);

#endif
