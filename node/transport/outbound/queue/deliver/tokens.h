/* OAuth access tokens for smarthosts. Deliveries with the same credentials share one request and its result. The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_TOKENS_H
#define NODE_OUTBOUND_QUEUE_DELIVER_TOKENS_H

#include "io/dns.h"
#include "node/transport/outbound/queue/deliver/ground.h"
#include "node/core/runtime/fetch.h"

struct tokens {
    struct ground *ground;
    struct dns *dns;
    struct fetch_client *http;
    SSL_CTX *trust;
    struct list all;
};

struct token_lookup {
    struct list waiting; /* initialized by the caller, who cancels with list_remove */
    /* Once, possibly from inside token_ask. Either argument is NULL, and the other is valid during the call. */
    void (*done)(struct token_lookup *l, const char *token, const struct smtp_outcome *failure);
};

/* credentials: as for route_credentials_parse. */
void token_ask(struct tokens *t, const char *user, const char *credentials, struct token_lookup *l);
/* The smarthost has refused this token, so it is replaced soon. */
void token_refused(struct tokens *t, const char *token);
void tokens_flush(struct tokens *t); /* the next lookups make new requests */
void tokens_tick(struct tokens *t);  /* frees the expired ones */
void tokens_close(struct tokens *t); /* when no lookup waits */

#endif
