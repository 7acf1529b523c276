/* TLS tickets (RFC 5077, RFC 8446 4.6.1) that every node of the cluster takes: a client that comes over from another one
 * goes on with the session that it had there, at half the work for both. Their keys come from the cluster's secrets, and end
 * with them. */
#ifndef NODE_TLS_TLS_TICKET_H
#define NODE_TLS_TLS_TICKET_H

#include "node/core/cluster/secrets.h"

#include <openssl/ssl.h>

/* The secrets must outlive the context. */
void tls_ticket_secrets_set(SSL_CTX *ctx, struct secrets *s);

#endif
