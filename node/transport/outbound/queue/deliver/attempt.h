/* One attempt to deliver one leg: what goes to whom, as the state has it, and what came of it so far. The facts that
 * targets, verdicts and notices work with; delivery.c moves it on. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_ATTEMPT_H
#define NODE_OUTBOUND_QUEUE_DELIVER_ATTEMPT_H

#include "node/transport/outbound/queue/deliver/ground.h"
#include "node/transport/outbound/queue/plan/old_server.h"

/* Where a recipient's outcome came from. */
struct attempt_hop {
    const char *host, *address, *tls;
};

/* What a DSN shows in place of the target of an alias. */
struct attempt_mask {
    struct slice address; /* empty: the target itself */
    bool from_postmaster; /* the postmaster who would get it belongs to another domain too */
    bool reports_success; /* the sender asked for NOTIFY=SUCCESS, which is not passed on */
    bool is_forwarded;    /* it is the target of an alias, whether that is shown or not */
};

struct attempt {
    struct ground *ground;
    uint64_t item;
    uint32_t leg, number;   /* number: the lease's */
    bool is_direct, is_cut; /* it has no item (direct.h); such a one is to end now */
    int64_t begun_ms, begun_steady_ms;

    struct arena arena; /* all below, and what others add while it lives */
    struct store_queue_item i;
    struct slice destination;
    bool warned;                  /* there was a notice of delay */
    bool is_junk;                 /* quarantined, or waiting for a Junk mailbox */
    struct smtp_client_mail mail; /* each recipient has its outcome */
    struct smtp_origin *origin;   /* mail.origin */
    uint32_t *places;             /* of its recipients in the leg */
    struct slice *aliases;        /* of its recipients: store_queue_recipient.alias */
    struct attempt_mask *masks;   /* of its recipients */
    struct slice owner;           /* the local address that answers for it, and selects a route; may be empty */
    struct slice sender_route;    /* the pattern of that route; empty: none */
    struct slice redirect_field;  /* of a redirect: the header field that goes before the message */
    struct slice loop_fields;     /* the same for the aliases that forward it (protocol/smtp/loop.h) */
    struct old_server old_server; /* of the destination, which is then a local domain */
    uint64_t cluster;    /* the paired cluster that has the destination, PAIR_SELF if that has moved here, or 0 */
    struct slice domain; /* store_queue_domain; empty in a cluster that is not paired */
    struct slice old_server_field; /* with one: the header field by which a loop is detected */

    struct slice pool; /* of sending addresses; empty: none */
    struct attempt_source {
        const char *address, *ehlo; /* NULL: this node has none of the family; its host name */
    } sources[ROUTE_FAMILIES];      /* the pool's */

    const char *host, *address; /* the last one tried; "" before */
    char tls[128];              /* its connection's, as queue_conn_tls */
    struct attempt_hop *hops;   /* of its recipients (rcpt_batch.h); read them with attempt_hop */
    bool is_srs_refused;        /* attempt_sender_shorten */
    bool unfinished;            /* it ends only to commit its deliveries: the other recipients are due at once */
    int64_t pause_ms;           /* not 0: it only waits for a pause, and is due again after this time */
    struct Merlion__Deliver
        *report; /* not NULL: it hands a journal report that has waited to the archive, by this notice */
};

void attempt_init(struct attempt *a, struct ground *g, uint64_t item, uint32_t leg, uint32_t number);
void attempt_close(struct attempt *a);

enum attempt_lease {
    ATTEMPT_LOST,  /* the lease is not ours any more */
    ATTEMPT_SHORT, /* it may end before the attempt does */
    ATTEMPT_OURS,
};
/* Begins it: reads all from a view, and has the plan refreshed. */
enum attempt_lease attempt_load(struct attempt *a);
/* The part of it that reads the old server of the destination. */
void attempt_old_server_load(struct attempt *a, struct store_view *v);
/* Sets the pool, and chooses this node's addresses in it. */
void attempt_pool_set(struct attempt *a, struct store_view *v, struct slice pool);
bool attempt_lacks_source(const struct attempt *a); /* it has a pool, of which this node has no address */
/* Is the leg in a pool that only other nodes can send for now? */
bool attempt_is_for_other_node(struct ground *g, struct store_view *v, const struct store_queue_leg *l);
void attempt_load_direct(struct attempt *a, struct slice recipient,
                         struct slice message); /* the same, without an item */
bool attempt_must_stop(const struct attempt *a);
bool attempt_is_ours(const struct attempt *a);   /* as a view shows it now */
bool attempt_is_fenced(const struct attempt *a); /* its domain is frozen, or has moved away */
/* Right before each MAIL command. A paired cluster dates the message by its age, to tell which owner of an address it is for. */
void attempt_age_update(struct attempt *a);
/* Mail from Sieve is charged to an account and has the user's address as its alias. With QUEUE_NOTICE it is an automatic message,
 * signed and routed as mail from that address. Without, it is a redirect: it gets SRS and the loop detection field, is not signed,
 * and returns to the account if it fails. A redirect with QUEUE_RELAYED keeps its sender, who is local and authenticated. */
bool attempt_is_redirect(const struct attempt *a);
bool attempt_is_forward(const struct attempt *a); /* a redirect, or inbound mail that an alias sends on */
/* How it is sent. Holds and rates go by route_find alone. Valid until the plan is refreshed. */
const struct route *attempt_route(const struct attempt *a);
bool attempt_is_for_old_server(const struct attempt *a);
/* Sets the envelope sender of mail that is forwarded, or sent on behalf of another author (node/transport/outbound/forward.h). message: its
 * beginning, with the header. 0, or an error of the store. */
int attempt_sender_rewrite(struct attempt *a, struct slice message);
/* After a refusal: replaces our SRS address if it is longer than every server must accept. False: the sender stays. */
bool attempt_sender_shorten(struct attempt *a, struct slice message);
bool attempt_is_overdue(const struct attempt *a);
struct attempt_hop attempt_hop(const struct attempt *a, size_t recipient); /* by default the last one tried */

/* What an attempt came to without a host's word: code 0, and a line for a person. */
void outcome_set(struct smtp_outcome *o, enum smtp_outcome_kind kind, const char *enhanced, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

#endif
