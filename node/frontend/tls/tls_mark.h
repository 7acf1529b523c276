/* A short text in a private extension of the ClientHello (RFC 8446 11). It passes through load balancers, and lets a server
 * recognize the built-in probe before a session begins. Any thread. */
#ifndef NODE_TLS_TLS_MARK_H
#define NODE_TLS_TLS_MARK_H

#include "base/slice.h"

#include <openssl/ssl.h>

/* For a client's context. The text must stay until its handshakes are over. */
bool tls_mark_send(SSL_CTX *ctx, char *text);
/* For a server's context. */
void tls_mark_receive(SSL_CTX *ctx);
/* What the client has sent, or empty. Valid as long as ssl. */
struct slice tls_mark_get(const SSL *ssl);

#endif
