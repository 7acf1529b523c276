/* Which certificate is for which name: found at each handshake, without a walk through all. Built once, then immutable. */
#ifndef NODE_TLS_TLS_NAMES_H
#define NODE_TLS_TLS_NAMES_H

#include "base/err.h"

#include <openssl/ssl.h>

/* Of several that have a name the first one is for it. all: the caller keeps its references. `front` gets the first one's
 * certificate, and chooses among all by the name that a client asks for. ERR_INVALID: that one cannot be used. */
int tls_names_set(SSL_CTX *front, SSL_CTX *const *all, unsigned n);
/* The same, but where a name's certificate is not RSA, TLS 1.2 clients are also offered one that is: the name's first RSA
 * certificate, else that of the default names, else `spare` (may be NULL; the caller keeps its reference). */
int tls_names_set_with_rsa(SSL_CTX *front, SSL_CTX *const *all, unsigned n, SSL_CTX *spare);
/* The one that a client gets who asks `front` for that name; it lives as long. */
SSL_CTX *tls_names_find(SSL_CTX *front, const char *text);

#endif
