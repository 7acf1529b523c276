/* One certificate for one host name, from the order to the chain:
 *
 *   newOrder ─► authorization ─┬─ valid already ─────────────────────────┐
 *                              └─ http-01: the authority asks any node ──┴─► finalize ─► certificate
 *
 * Who dies amid it leaves nothing behind: another node begins anew, and the authority remembers what it has seen. */
#ifndef NODE_TLS_ACME_ORDER_H
#define NODE_TLS_ACME_ORDER_H

#include "node/frontend/tls/acme/client.h"

/* An account for c->key. 0 with its URL in c->location. binding may be NULL. */
int order_account(struct acme_client *c, const char *contact, const struct acme_binding *binding, struct err_detail *e);
/* key: the certificate's own. replaces: the renewal id of the name's current certificate, or "". 0 with the chain in out; else why
 * not, in words that say what to do. */
int order_certificate(struct acme_client *c, const char *name, const char *replaces, const struct acme_key *key,
                      struct acme_certificate *made_r, struct buf *out, struct err_detail *e);

#endif
