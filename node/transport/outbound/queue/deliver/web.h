/* A question to a stranger's web server by its name: its addresses, one after another, until one has an answer that is any good. None in our own
 * network, as DNS would lead there whoever wants it to.
 *
 *   web_ask ─► (DNS) ─► fetch ⇄ got: why that is none ─► done
 *
 * The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_WEB_H
#define NODE_OUTBOUND_QUEUE_DELIVER_WEB_H

#include "io/dns.h"
#include "node/transport/outbound/queue/deliver/ground.h"
#include "node/core/runtime/fetch.h"

enum { WEB_ADDRESSES_MAX = 3 };

struct web {
    const char *url, *host; /* an HTTPS URL, and its host */
    struct fetch fetch;     /* the caller sets the body, the limits and any_status */
    /* From the loop. got: NULL if the answer will do. done: once; why: NULL, or why there was none. */
    const char *(*got)(struct web *w, const struct fetch_response *a);
    void (*done)(struct web *w, const char *why);
    /* ours */
    struct ground *ground;
    struct fetch_client *http;
    struct dns_lookup lookup;
    char addresses[WEB_ADDRESSES_MAX][DNS_ADDRESS_TEXT_MAX];
    unsigned address_n, address;
};
/* tls verifies. */
void web_ask(struct web *w, struct ground *g, struct dns *dns, struct fetch_client *http, SSL_CTX *tls);
void web_cancel(struct web *w); /* harmless when nothing is under way */

#endif
