/* HTTP-01 challenges for host names that lead to several paired clusters. Before a cluster asks the CA to validate a name, it
 * sends the key authorization to its peers. A peer that shares the name (certificates.shared) replicates it, so that any of its
 * nodes can answer. A cluster validates one name at a time, so each challenge replaces its previous one.
 *
 *   request, and the cluster attribute "pair.challenge/ID" = NAME SP TOKEN "." THUMBPRINT */
#ifndef NODE_TLS_ACME_SHARED_H
#define NODE_TLS_ACME_SHARED_H

#include "node/core/runtime/services.h"
#include "node/core/runtime/waiter.h"
#include "node/core/settings/settings.h"

/* Main thread, during start-up, after pairing_new. */
void acme_shared_register(struct services *s);

/* Sends a challenge to all peers, and blocks. Returns how many will answer it. If one will not, `refusal` says which and why. */
unsigned acme_shared_announce(struct services *s, struct waiter *w, const char *name, struct slice authorization,
                              struct err_detail *refusal);

/* Appends a peer's key authorization. host: of the HTTP request. False: no peer has announced this challenge. Any thread. */
bool acme_shared_proof(struct store *store, struct slice host, struct slice token, struct buf *out);

setting_validator acme_shared_check;

#endif
