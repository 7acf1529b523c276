/* MTA-STS policies of other domains (RFC 8461): asked for in DNS, fetched from their web servers, kept as long as they say,
 * in this node's memory.
 *
 *   policy_ask ─► TXT ─┬─ the id that is known, none, no answer ──────────────► done: what is kept, if anything
 *                        └─ another id ─► addresses ─► fetch ⇄ next address ──────► done
 *
 * Several that ask for one domain at once are answered by one round. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_POLICIES_H
#define NODE_OUTBOUND_QUEUE_DELIVER_POLICIES_H

#include "base/hash_table.h"
#include "io/dns.h"
#include "node/transport/outbound/queue/deliver/ground.h"
#include "protocol/smtp/sts.h"

#include <openssl/ssl.h>

enum {
    POLICIES_OCTETS = 16 * 1024 * 1024, /* kept at most; the oldest ones go first */
    POLICIES_REST_MS = 300000,          /* until what could not be fetched is tried again (3.3) */
};

/* A policy for a longer memory than ours. All zero at first; text is the caller's to close. */
struct policy_memory {
    char id[STS_ID_MAX + 1];
    int64_t left_ms; /* that it holds */
    bool is_enforced;
    struct buf text;
};

struct fetch_client;

struct policies {
    struct ground *ground;
    struct dns *dns;
    struct fetch_client *http; /* also for TLS reports */
    SSL_CTX *tls;              /* verifies */
    struct hash_table domains; /* by name */
    struct list age;
    struct list news; /* domains whose policy came since policies_news */
    size_t octets;
    /* Is something known of a domain that we have not in memory? NULL: nothing ever is. */
    bool (*recall)(void *arg, const char *domain, struct policy_memory *m_r);
    void *recall_arg;
};

struct policy_lookup {
    /* Set by the caller. From the loop; p: in force, valid during the call; NULL: none. */
    void (*done)(struct policy_lookup *l, const struct sts_policy *p);
    struct list link; /* ours from here on */
    const char *
        trouble; /* when done without a policy: why there is none, as a result-type of RFC 8460; NULL: nobody promised one */
};

void policies_open(struct policies *all, struct ground *g); /* dns and tls are set before anybody asks */
void policies_close(struct policies *all);                  /* before the dns; nobody asks any more */
void policies_flush(struct policies *all);                  /* what could not be fetched is tried again */

/* What came since, one after another; m_r->text is appended to. False: there is no more. */
bool policies_have_news(const struct policies *all);
bool policies_news(struct policies *all, char domain_r[DNS_NAME_MAX + 16], struct policy_memory *m_r);

void policy_lookup_init(struct policy_lookup *l, void (*done)(struct policy_lookup *l, const struct sts_policy *p));
void policy_ask(struct policies *all, const char *domain, struct policy_lookup *l);
void policy_cancel(struct policy_lookup *l); /* harmless when none is under way */

#endif
