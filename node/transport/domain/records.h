/* What a domain publishes in DNS: one list, which mailctl domain dns prints and mailctl domain check compares with what is there
 * (check.h). Any thread. */
#ifndef NODE_DOMAIN_RECORDS_H
#define NODE_DOMAIN_RECORDS_H

#include "base/mem.h"
#include "node/core/runtime/services.h"

enum record_kind {
    RECORD_NOTE, /* no record: what an operator should know, in text */
    RECORD_MX,
    RECORD_SPF,
    RECORD_SHARED_SPF, /* the one that all domains include (setting spf.include) */
    RECORD_HOST_SPF,   /* of a node's EHLO name, which SPF checks for the null sender (RFC 7208 2.4) */
    RECORD_KEY,        /* of DKIM; of each kind of key the newest comes last */
    RECORD_DMARC,
    RECORD_STS,
    RECORD_STS_HOST, /* whose web server has the policy */
    RECORD_REPORTS,  /* RFC 8460 */
    RECORD_SERVICE,
    RECORD_SERVICE_PATH, /* RFC 6764 section 4 */
    RECORD_SETUP,        /* whose web server tells mail programs their settings */
    RECORD_TLSA,         /* one for each node that shows a certificate by that name */
};

struct domain_record {
    enum record_kind kind;
    const char *name;        /* that it is of, without the last dot */
    const char *text;        /* of TXT and TLSA; else the host that it leads to, without the last dot */
    unsigned priority, port; /* of MX and SRV */
    const char *host, *node; /* of TLSA: by which name who shows */
    struct slice chain;      /* these certificates (tlsa.h) */
    bool unasked;            /* it is not printed, but judged if DNS has one */
    bool optional;           /* its absence is a note, not a finding */
    bool advisory;           /* so is any other fault: another server may provide the service */
};

/* A local address from which mail is sent. */
struct domain_source {
    const char *address;
    const char *host; /* in domain_records.hosts: the node whose default it is; NULL: a setting names it */
    const char *ehlo; /* of a pool's address, or NULL */
    bool unshared;    /* only this domain uses it, so the shared SPF record lacks it */
    bool for_bounces; /* only mail without a sender uses it, so no domain's SPF record needs it */
};

#define DOMAIN_BALANCER_HINT                                                                                           \
    "nodes accept mail only through the load balancer. Set its host name: mailctl settings set clients.server NAME"

enum {
    DOMAIN_SOURCES_MAX = 2 * REPLICATION_MEMBERS_MAX + 32,
    DOMAIN_RECORDS_MAX = 82 + 5 * REPLICATION_MEMBERS_MAX + 2 * DOMAIN_SOURCES_MAX,
};
struct domain_records {
    struct arena arena; /* has all texts */
    const char *domain;
    struct domain_record list[DOMAIN_RECORDS_MAX];
    unsigned n;
    const char *hosts[REPLICATION_MEMBERS_MAX]; /* of nodes that answer: they say these names in EHLO */
    uint64_t host_ids[REPLICATION_MEMBERS_MAX];
    bool no_clients[REPLICATION_MEMBERS_MAX], no_deliveries[REPLICATION_MEMBERS_MAX]; /* never both */
    unsigned host_n;
    const char *clients; /* where mail programs connect to; NULL: nobody has said it */
    bool own;            /* that is this node, as the operator names no other host: any node will do */
    struct slice policy; /* MTA-STS; empty: there is none */
    bool keys_only;
    /* Set by domain_topology_add. */
    bool proxied[REPLICATION_MEMBERS_MAX]; /* of hosts: it takes mail only from a load balancer */
    bool lacks_balancer;                   /* some do, and its name is not known */
    struct domain_source sources[DOMAIN_SOURCES_MAX];
    unsigned source_n;
    bool more_sources;        /* than fit here */
    bool fixed_source;        /* the default route or the domain's pool names the source address */
    bool excluded[2];         /* IPv4, IPv6: routes exclude the nodes' default addresses of this family */
    const char *smarthost;    /* of the default route, or NULL */
    const char *include;      /* the name of the shared SPF record, or NULL */
    unsigned include_lookups; /* the DNS lookups that including it costs */
};
/* All records but MX and SPF (topology.h) and TLSA. status: of all members, sorted here. 0, or an error; ERR_NOTFOUND: it is no domain of ours. */
int domain_records_open(struct domain_records *r, struct services *s, const char *domain,
                        struct replication_status *status);
/* The record's name is the prefix followed by the domain. */
struct domain_record *domain_record_add(struct domain_records *r, enum record_kind kind, const char *prefix,
                                        struct slice text);
void domain_note_add(struct domain_records *r, const char *text);
/* Is `clients` another host than the nodes? MX may name it instead of them, and any of them answers then. */
bool domain_clients_is_balancer(const struct domain_records *r);
/* What a node shows to who asks for its own name, and for that of `clients`; empty: it does not say. */
struct domain_shown {
    const struct member_status *node;
    struct slice own, clients;
    bool lasts; /* its own is no makeshift */
};
void domain_records_tlsa_add(struct domain_records *r, const struct domain_shown *shown, unsigned n);
void domain_records_close(struct domain_records *r);     /* harmless after an error */
void domain_records_keys_only(struct domain_records *r); /* for a check of these alone */

/* Appends its line of a zone file, or the note as a comment. */
void domain_record_write(const struct domain_record *r, struct buf *out);

#endif
