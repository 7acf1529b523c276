/* What may be done so often and no more, counted over the whole cluster in memory of one size, however many there are who do it.
 *
 * Each time costs whoever it is held against, and what he owes is forgotten at a fixed rate: so many times at once, and then one every
 * `ms`. Nodes tell each other what was paid. Any thread. Times are of the steady clock. */
#ifndef NODE_CLUSTER_DEBTS_H
#define NODE_CLUSTER_DEBTS_H

#include "base/slice.h"
#include "node/core/cluster/tell.h"

struct debts;

/* Who has paid for `free` times waits until the next one is forgotten; more than `most` nobody owes. */
struct price {
    uint64_t kind; /* tells keys of the same number apart */
    int64_t ms, free, most;
};
/* At most n in any period_ms, half of them at once. n > 0 */
struct price price_limit(uint64_t kind, uint64_t n, int64_t period_ms);

/* Something that is paid for, and by whom: any number that tells them apart, evenly spread. */
struct payment {
    const struct price *price;
    uint64_t a, b;
};

/* Whatever others tell, nobody owes more than most_ms. */
struct debts *debts_new(int64_t most_ms);
void debts_free(struct debts **d); /* NULL is fine */
/* Pays for all of them, if each can be afforded. */
bool debts_pay(struct debts *d, const struct payment *all, unsigned n, int64_t now_ms);
/* They get their price back. */
void debts_back(struct debts *d, const struct payment *all, unsigned n, int64_t now_ms);
/* Pays n times, affordable or not; returns how many ms are owed now. */
int64_t debts_owe(struct debts *d, const struct payment *p, unsigned n, int64_t now_ms);
/* So many times can be afforded now; and when there is none left, the next one in *wait_ms_r. */
uint64_t debts_left(struct debts *d, const struct payment *p, int64_t now_ms, int64_t *wait_ms_r);

/* What another member told, behind its head. */
void debts_told(struct debts *d, struct slice bytes, int64_t now_ms);
/* To be called a few times a second: tells all others what is new, behind `head`. */
void debts_tick(struct debts *d, uint8_t head, tell_function *tell, void *arg);

#endif
