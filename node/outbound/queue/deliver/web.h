/* A question to a stranger's web server by its name: its addresses, one after another, until one has an answer that is any good. None in our own
 * network, as DNS would lead there whoever wants it to.
 *
 *   web_ask ─► (DNS) ─► fetch ⇄ got: why that is none ─► done
 *
 * The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_WEB_H
#define NODE_OUTBOUND_QUEUE_DELIVER_WEB_H

#include "io/dns.h"
#include "node/outbound/queue/deliver/ground.h"
#include "node/runtime/fetch.h"

enum { WEB_ADDRESSES_MAX = 3 };

struct web {
    struct fetch fetch; /* the caller's: all but done */
    size_t most;        /* octets of the answer's body */
    /* From the loop. got: NULL if the answer will do. done: once; why: NULL, or why there was none. */
    const char *(*got)(struct web *w, const struct http_answer *a);
    void (*done)(struct web *w, const char *why);
    /* ours */
    struct ground *ground;
    SSL_CTX *tls;
    struct dns_lookup lookup;
    char addresses[WEB_ADDRESSES_MAX][DNS_ADDRESS_TEXT_MAX];
    unsigned address_n, address;
};
/* tls verifies. */
void web_ask(struct web *w, struct ground *g, struct dns *dns, SSL_CTX *tls);
void web_cancel(struct web *w); /* harmless when nothing is under way */

#endif
