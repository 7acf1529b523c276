/* Where mail for a destination goes, and from where: the settings queue.routes, queue.pools and queue.hosts, parsed
 * and looked up. Pure. Lines end in a line feed or ";"; "#" begins a comment.
 *
 *   queue.routes   PATTERN key=value …     PATTERN: "example.com" | ".example.com" (below it) | "*" (all others); the
 *                  more specific one wins. "@domain" replaces "*" for mail of that local domain. Keys:
 *                    host=NAME[:PORT]      a smarthost, by its MX; [NAME] or an address: without MX
 *                    tls=may|none|require|verify|wrapped
 *                    user=… password=…     only over TLS: tls is verify when it is not said
 *                    auth=password|oauth   with oauth, the password is a credentials file in base64
 *                    dkim=all|rsa|ed25519|none
 *                    rewrite=yes|ADDRESS   of foreign and empty senders
 *                    source=ADDRESS        local address to connect from
 *                    family=ipv4|ipv6|any  which addresses of the mail hosts are used
 *                    rate=N                messages an hour by this line, all nodes together
 *                    hold=yes              stays in the queue until the route changes
 *   queue.pools    "ADDRESS pool=NAME [node=NODE] [ehlo=NAME]", "forwards pool=NAME", "bounces pool=NAME"; see pools.h
 *   queue.hosts    "name address[,address …]": connected to without DNS; "192.0.2.1", "192.0.2.1:2525", "[::1]:2525"
 */
#ifndef NODE_OUTBOUND_QUEUE_PLAN_ROUTE_H
#define NODE_OUTBOUND_QUEUE_PLAN_ROUTE_H

#include "base/err.h"
#include "protocol/smtp/client.h"

enum {
    ROUTES_MAX = 10000, /* of each of the three tables */
    ROUTE_ADDRESSES_MAX = 16,
    ROUTE_TEXT_MAX = 255,
    ROUTE_PASSWORD_MAX = 8192, /* before it is sealed */
};

enum route_family { ROUTE_IPV4, ROUTE_IPV6, ROUTE_FAMILIES };

enum route_dkim { ROUTE_DKIM_ALL, ROUTE_DKIM_RSA, ROUTE_DKIM_ED25519, ROUTE_DKIM_NONE };

struct route {
    char *pattern; /* lower case; ".domain" is what is below it, "" all others */
    char *host;    /* NULL: MX of the destination. Without brackets */
    uint16_t port; /* 0: 25, wrapped: 465 */
    bool direct;   /* host without MX */
    enum smtp_tls_policy tls;
    bool has_tls;
    char *user, *password; /* NULL: none */
    char *source;          /* numeric address; NULL: any */
    bool unused[ROUTE_FAMILIES];
    bool hold;
    bool oauth;
    enum route_dkim dkim;
    char *rewrite; /* "yes" or an address; NULL: no */
    unsigned rate; /* messages an hour over the whole cluster, all by this line; 0: no limit */
};

/* A line of queue.pools. */
struct route_pool_line {
    char *key; /* a canonical IP address, "forwards", "bounces", or a sender of queue.sources (pools.h) */
    char *pool;
    char *node; /* NULL: every node that has the address */
    char *ehlo; /* NULL: the node's host name */
    bool is_address;
};

struct routes;

/* 0, or ERR_INVALID / ERR_TOOBIG with "line N: what, and what to write instead". *r_r is NULL then. */
int routes_new(struct slice routes, struct slice pools, struct slice hosts, struct routes **r_r, struct err_detail *e);
void routes_free(struct routes **r);
#define AUTO_ROUTES __attribute__((cleanup(routes_free))) struct routes *

/* The route of a destination; never NULL: without a match the default one (MX, TLS when offered). Lives as long as r.
 */
const struct route *route_find(const struct routes *r, struct slice destination);
/* The route "@domain" of exactly this name, or NULL. */
const struct route *route_find_sender(const struct routes *r, struct slice domain);
bool route_any_has_sender(const struct routes *r);
/* The lines of queue.pools, sorted by key; NULL behind the last. */
const struct route_pool_line *route_pool_line(const struct routes *r, unsigned i);
/* The first word of such a line in its one spelling, so that no address is in two pools. Returns out. */
const char *route_pool_key(struct slice word, char out[ROUTE_TEXT_MAX + 1]);
const char *route_pool_of(const struct routes *r, struct slice key); /* the pool on that line, or NULL */
bool route_pool_exists(const struct routes *r, struct slice pool);
bool route_by_sender(const struct routes *r); /* the route or the source address can depend on the sender */
/* Each local address that source= names for direct deliveries of a domain's mail. The domain is in lower case; NULL: any. */
void route_sources_each(const struct routes *r, const char *domain, void (*each)(void *arg, const char *address),
                        void *arg);
/* Does family= exclude this family from all direct deliveries that use a node's default source address? */
bool route_family_is_excluded(const struct routes *r, enum route_family family);
/* Addresses of a host in queue.hosts: texts "ADDRESS" or "ADDRESS:PORT" / "[V6]:PORT". Returns how many; 0: not listed.
 */
unsigned route_host(const struct routes *r, struct slice name, const char *const **addresses_r);

/* "192.0.2.1", "192.0.2.1:25", "::1", "[::1]", "[::1]:25" into "ADDRESS:PORT" / "[V6]:PORT" with that default port. 0
 * or ERR_INVALID. */
int route_address(struct slice text, uint16_t port, char *out, size_t n);
/* NAME, NAME:PORT, [NAME], [NAME]:PORT; a bare IPv6 address has no port. *port stays if there is none. 0 or ERR_INVALID. */
int route_host_split(struct slice text, struct slice *host_r, uint16_t *port, bool *brackets_r);
int route_tls_parse(struct slice v, enum smtp_tls_policy *tls_r); /* the value of tls=; 0 or ERR_INVALID */
bool route_is_address(struct slice text);                         /* numeric, no port, no brackets */
bool route_is_dns_name(struct slice name);                        /* of at least two labels */
enum route_family route_family_of(const char *address);           /* numeric, in any form that route_address takes */

#endif
