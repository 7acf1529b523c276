/* Inside of the room: a check under way (check.c), and how each kind of record is judged (judge.c). */
#ifndef NODE_DOMAIN_INTERNAL_H
#define NODE_DOMAIN_INTERNAL_H

#include "io/dns.h"
#include "node/transport/domain/check.h"
#include "node/transport/domain/greeting.h"
#include "node/core/runtime/fetch.h"
#include "protocol/dmarc/dmarc.h"
#include "protocol/spf/spf.h"

enum { WEB_ADDRESSES = 3 /* of a web server, that are tried */ };

/* A host, and where it is. */
struct host {
    const char *name;
    char (*addresses)[DNS_ADDRESS_TEXT_MAX];
    unsigned n;
    bool is_node, unknown; /* unknown: DNS did not say */
    bool sends;            /* a node that delivers outbound mail */
    bool is_gateway;       /* an MX host that is not ours, and that check.trusted lists */
};
bool host_has(const struct host *h, const char *address);
/* What DNS said of its addresses. */
void host_take(struct host *h, struct arena *a, const struct dns_answer *answer);

/* One address of an MX host, and what answers there. */
struct mx_probe {
    struct greeting greeting;
    struct part *part;
    const struct host *mx;
    const char *address;
};

/* An address that remote servers see our mail come from. */
struct sender {
    const char *address;
    const char *host;           /* its EHLO name; NULL: not known */
    bool unshared, for_bounces; /* as in domain_source */
};

struct domain_check {
    struct domain_check_config config;
    struct domain_records records;
    struct dns *dns;
    SSL_CTX *tls;              /* verifies; NULL until it is needed */
    struct fetch_client *http; /* NULL until it is needed */
    uv_timer_t tick;
    int64_t until_ms;
    struct list parts, findings;
    unsigned open;                                  /* parts that are not over */
    struct host hosts[REPLICATION_MEMBERS_MAX + 1]; /* nodes, and where mail programs connect to */
    unsigned host_n;
    struct host *clients; /* in hosts; NULL: nobody has said it */
    struct mx_probe *probes;
    unsigned probe_n, probes_open;
    int64_t probes_until_ms;
    struct sender *senders;
    unsigned sender_n;
    struct part *own_spf, *shared_spf; /* of the domain's record, and of the one that it should include; or NULL */
};

/* A question about one thing, over as many steps as it needs. */
struct part {
    struct list place;
    struct domain_check *check;
    struct dns_lookup lookup;
    struct domain_finding *finding; /* NULL: it has several */
    struct host *host;
    unsigned at; /* step, address or host that is its turn */
    /* Of one kind each. */
    struct host mx[DNS_HOSTS_MAX];
    unsigned mx_n;
    struct spf *spf;
    bool spf_read;                 /* the first answer, with the domain's own record, has come */
    struct domain_record proposal; /* that record with the addresses that it lacks; text NULL: there is none */
    size_t proposal_at;            /* where in its text the next address goes */
    unsigned spf_questions;        /* for the present sender */
    bool includes;                 /* the record leads to the shared one */
    bool lacks_unshared;           /* it does not authorize an address that only this domain uses */
    bool proposes_include;
    struct dmarc_walk walk;
    struct fetch fetch;
    char addresses[WEB_ADDRESSES][DNS_ADDRESS_TEXT_MAX];
    unsigned address_n;
};
typedef void part_got(struct dns_lookup *l, const struct dns_answer *a);

/* r: the record that the finding is about; NULL: none of the list. */
struct domain_finding *finding_new(struct domain_check *c, const char *name, const char *type,
                                   const struct domain_record *r);
void finding_set(struct domain_finding *f, enum finding_state state, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* DNS has nothing, or did not answer. */
void finding_set_without(struct domain_finding *f, const struct dns_answer *a);

/* Do all of its addresses belong to who serves mail programs? */
bool leads_to_clients(const struct domain_check *c, const struct dns_answer *a);

struct part *part_new(struct domain_check *c, struct domain_finding *f);
/* Its next question; `got` has the answer. */
void part_ask(struct part *p, enum dns_kind kind, const char *name, part_got *got);
void part_over(struct part *p);
/* The same, with what it found. */
void part_end(struct part *p, enum finding_state state, const char *format, ...) __attribute__((format(printf, 3, 4)));
void part_end_absent(struct part *p); /* there is no record */
void part_end_without(struct part *p, const struct dns_answer *a);

/* Each begins its parts, once hosts are known. f: of the record that it is about. */
void records_judge(struct domain_check *c); /* judge.c */
void keys_settle(struct domain_check *c);   /* the same, when all is known */
void mx_judge(struct domain_check *c);      /* mx.c: all MX records together */
void senders_find(struct domain_check *c);  /* senders.c: fills `senders`, before the next two */
void senders_judge(struct domain_check *c,
                   struct domain_finding *f); /* senders.c: may our hosts send for the domain, */
void spf_settle(struct domain_check *c);      /* when all is known: which of the two records is to blame? */
void reverse_judge(struct domain_check *c);   /* and do their addresses lead back to them? */
part_got host_spf_got;                        /* senders.c: has a node's name an SPF record? */
void policy_judge(struct domain_check *c, struct domain_finding *f); /* web.c: is the MTA-STS policy there? */

#endif
