/* The key exchange groups of the listeners (RFC 8446 4.2.7). A handshake with P-384 takes several times the CPU time of one with
 * X25519, which decides how fast the clients of a failed node are back, so the order is not left to the system's configuration. */
#ifndef NODE_TLS_TLS_GROUPS_H
#define NODE_TLS_TLS_GROUPS_H

#include <openssl/ssl.h>

/* Makes a server context prefer post-quantum hybrids where OpenSSL has them, then X25519 and P-256. All other groups of OpenSSL's
 * default remain for clients that support none of these. Uses the context's ClientHello callback. A client context offers
 * the same groups in that order. */
void tls_groups_set(SSL_CTX *ctx);
/* Only X25519 and P-256, for either side of a link that also has a pre-shared key. */
void tls_groups_set_fast(SSL_CTX *ctx);

#endif
