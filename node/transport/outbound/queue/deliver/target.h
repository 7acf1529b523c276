/* Where an attempt goes: its route, then MX and addresses (RFC 5321 5.1), one after another, and by what the host there
 * is known (DANE, RFC 7672; else MTA-STS, RFC 8461).
 *
 *   target_start ─► (DNS) ─► use: this address ─► target_trouble, target_next ─► (DNS) ─► use … ─► end: why none worked
 *
 * Events may come from inside of target_start and target_next; nothing is touched after them. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_TARGET_H
#define NODE_OUTBOUND_QUEUE_DELIVER_TARGET_H

#include "io/dns.h"
#include "node/transport/outbound/queue/deliver/attempt.h"
#include "node/transport/outbound/queue/deliver/policies.h"
#include "node/transport/outbound/queue/deliver/tally.h"
#include "node/transport/outbound/queue/deliver/tokens.h"

struct target;

/* Set by who uses it. */
struct target_events {
    void (*use)(struct target *t); /* attempt->host at attempt->address, by t->route, t->tls, t->tlsa */
    /* No address is left. o: what the attempt came to; NULL: nothing, as the node stops. */
    void (*end)(struct target *t, const struct smtp_outcome *o);
};

struct target {
    struct attempt *attempt; /* the two are embedded in the same delivery */
    struct dns *dns;
    struct policies *policies;
    struct tally *tally;
    struct tokens *tokens;
    const struct target_events *events;
    struct route route;       /* its texts are in the attempt's arena */
    const char *source;       /* local address; NULL: any */
    const char *ehlo;         /* its name; NULL: the node's */
    const char *domain;       /* whose mail hosts they are */
    bool secure;              /* that they are is signed */
    struct sts_policy policy; /* what the domain says of them; mode STS_NONE: nothing */
    bool is_told;             /* what it meets of TLS is counted for the domain */

    /* Of the present host: how it is spoken with, and by which TLSA records it is known (conn.h). */
    enum smtp_tls_policy tls;
    struct slice tlsa;
    const char *known_as; /* its name, or the one that it is an alias of: whose TLSA records they are */
    bool by_policy;       /* verified as MTA-STS asks for */

    struct dns_lookup lookup;
    struct policy_lookup policy_lookup;
    struct token_lookup token_lookup; /* its result replaces route.password */
    struct target_host *hosts;
    unsigned host_n, host;
    char (*addresses)[160]; /* of the present host, with ports */
    unsigned address_n, address;
    unsigned tried[ROUTE_FAMILIES]; /* addresses */
    unsigned sessions;              /* that got as far as a transaction */
    bool skipped;                   /* an address, because of its family */
    struct smtp_outcome trouble;    /* the best reason so far why it did not work */
    bool has_trouble;
};

void target_init(struct target *t, struct attempt *a, struct dns *dns, struct policies *policies, struct tally *tally,
                 struct tokens *tokens, const struct target_events *events);
void target_start(struct target *t);
void target_next(struct target *t); /* the next address, the next host, or the end */
/* The same after the present address has answered a transaction. source_refused: only the other address family is tried
 * from now on. */
void target_after_session(struct target *t, bool source_refused);
/* What did not work before a transaction. A server's temporary reply counts most, then any other temporary trouble, as
 * those may pass; among equals, the last one. */
void target_trouble(struct target *t, const struct smtp_outcome *o);
/* How the connection to the present address was: fault and why as queue_conn_fault says them. */
void target_tell(struct target *t, const char *fault, const char *why);
void target_cancel(struct target *t); /* no event comes any more; harmless when repeated */

#endif
