/* MTA-STS policies that are to be enforced are kept in the replicated state, until they end: else whoever can answer for a domain's DNS and
 * hold off its web server had but to wait until a node starts anew (RFC 8461 10.2).
 *
 *   each node     policies_news ──a few at a time, at most every KEEP_MS──► a setting "sts-policy.DOMAIN": until when, its id, its text
 *                 a domain that it has not in memory ◄── recall ──┘
 *   the leader's  once an hour: those that ended are removed
 *
 * The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_PLEDGES_H
#define NODE_OUTBOUND_QUEUE_PLEDGES_H

#include "node/transport/outbound/queue/command.h"
#include "node/transport/outbound/queue/deliver/policies.h"

#define PLEDGES_PREFIX "sts-policy."
enum {
    PLEDGES_MAX = 10000,     /* in all; more are not kept */
    PLEDGES_TEXT_MAX = 2048, /* octets of one; the same */
};

struct pledges {
    struct ground *ground;
    struct policies *policies;
    struct queue_command command;
    int64_t keep_ms, sweep_ms; /* steady: the next time */
    unsigned n;                /* that there were at the last look */
};
void pledges_open(struct pledges *k, struct ground *g, struct policies *p);
void pledges_tick(struct pledges *k, const struct replication_now *now); /* about once a second */
void pledges_drain(struct pledges *k);                                   /* the node stops: what is new is kept */

#endif
