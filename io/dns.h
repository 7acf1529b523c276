/* DNS for mail (RFC 5321 5.1): MX, addresses, texts, reverse names, TLSA and SRV, with a small cache, on one loop and its thread. c-ares does the
 * asking; names are looked up as they are: no search domains, no hosts file.
 *
 * A lookup is the caller's struct. Its callback comes from the loop, never inside a call of ours. What several ask for
 * at once is asked once. Answers are kept for DNS_KEEP_MS, failures for DNS_KEEP_FAILED_MS. */
#ifndef IO_DNS_H
#define IO_DNS_H

#include "base/err.h"
#include "base/list.h"
#include "base/slice.h"

#include <stdbool.h>
#include <stdint.h>
#include <uv.h>

enum {
    DNS_NAME_MAX = 255,
    DNS_HOSTS_MAX = 10,     /* MX hosts that are used, the best ones */
    DNS_ADDRESSES_MAX = 16, /* of a host, both families */
    DNS_FAMILY_MAX = 64,    /* of one family, when that is asked for */
    DNS_ADDRESS_TEXT_MAX = 46,
    DNS_REVERSE_MAX = 80,  /* octets of a reverse name, with its NUL */
    DNS_TEXTS_MAX = 16384, /* octets of all TXT records of a name; what does not fit is left out */
    DNS_KEEP_MS = 30000,
    DNS_KEEP_FAILED_MS = 5000,
    DNS_CACHE_MAX = 4096,
};

struct dns;

struct dns_config {
    const char *servers;  /* "192.0.2.1, 127.0.0.1:5353, [::1]:5353"; NULL: the system's */
    unsigned timeout_ms;  /* before a query is first repeated; c-ares may repeat it sooner. 0: 3000 */
    unsigned deadline_ms; /* of a query, over all servers; at most 16 s. 0: three times timeout_ms */
    bool validates;       /* the servers do (DNSSEC), and nobody can change what they say on the way here */
    bool watched;         /* for dns_resolvers_are_down: a failed lookup causes test queries */
};

enum dns_kind {
    DNS_ADDRESSES, /* both A and AAAA */
    DNS_A,
    DNS_AAAA,
    DNS_MX,
    DNS_TXT,
    DNS_PTR,   /* of "1.2.0.192.in-addr.arpa" */
    DNS_TLSA,  /* of "_25._tcp.mx.example" */
    DNS_SRV,   /* of "_imaps._tcp.example.org" */
    DNS_CNAME, /* DNS_FOUND: the name itself is an alias, wherever it leads to */
};

enum dns_result {
    DNS_FOUND,
    DNS_NO_NAME,   /* NXDOMAIN: no such name */
    DNS_NO_DATA,   /* the name, or the target of its CNAME, exists without such records */
    DNS_TEMPORARY, /* no answer, SERVFAIL, REFUSED, nonsense */
    DNS_NULL_MX,   /* RFC 7505: takes no mail */
};

struct dns_mx {
    uint16_t preference;
    char host[DNS_NAME_MAX + 1]; /* lower case */
};

struct dns_service { /* an SRV record (RFC 2782) */
    uint16_t priority, port;
    char host[DNS_NAME_MAX + 1]; /* lower case; "": there is no such service */
};

struct dns_answer {
    enum dns_result result;
    const char *why; /* of DNS_TEMPORARY, for a person: static */
    bool secure;     /* signed, and found good by a server that validates; also that there is nothing */
    unsigned n;
    bool more;      /* of hosts and names there are more than fit here */
    size_t texts_n; /* octets of texts */
    char owner[DNS_NAME_MAX +
               1]; /* of addresses: whose they are, lower case; another name than the one that was asked about, if that
                                   * is an alias */
    union {        /* what was asked for */
        struct dns_mx mx[DNS_HOSTS_MAX];                      /* by preference, equal ones in random order */
        struct dns_service services[DNS_HOSTS_MAX];           /* as they came */
        char names[DNS_HOSTS_MAX][DNS_NAME_MAX + 1];          /* lower case */
        char addresses[DNS_FAMILY_MAX][DNS_ADDRESS_TEXT_MAX]; /* of both families: in turn, IPv6 first */
        /* n TXT records, a NUL after each; the strings of one are joined. Or n TLSA records for dns_tlsa_next */
        char texts[DNS_TEXTS_MAX];
    };
};

struct dns_lookup {
    /* Set by the caller. The answer is valid during the call; the lookup may be used again from there. */
    void (*done)(struct dns_lookup *l, const struct dns_answer *a);
    struct list link; /* ours from here on */
    bool pending;
};

/* 0, or ERR_INVALID with detail for servers that are none. */
int dns_new(uv_loop_t *loop, const struct dns_config *c, struct dns **d_r, struct err_detail *e);
/* Lookups under way are forgotten. The memory goes when the loop has closed the handles. */
void dns_free(struct dns **d);

/* Does some watched instance get no answer to its test queries? Any thread. */
bool dns_resolvers_are_down(void);

void dns_ask(struct dns *d, enum dns_kind kind, const char *name, struct dns_lookup *l);
/* Takes the next record (RFC 6698 2.1: usage, selector, matching type, data: at least these three octets) off what
 * a DNS_TLSA lookup found: texts, texts_n. */
bool dns_tlsa_next(struct slice *records, struct slice *record_r);
/* The name for DNS_PTR, of an address; false: it is none. */
bool dns_reverse(const char *address, char out[DNS_REVERSE_MAX]);
void dns_cancel(struct dns_lookup *l); /* harmless when none is under way */
void dns_flush(struct dns *d);         /* forgets what it knows */

#endif
