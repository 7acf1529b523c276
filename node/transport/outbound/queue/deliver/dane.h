/* DANE for SMTP (RFC 7672): the TLSA records of a mail host decide on its certificate, whoever signed it. Records are as
 * a DNS_TLSA lookup gives them. Pure but for OpenSSL. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_DANE_H
#define NODE_OUTBOUND_QUEUE_DELIVER_DANE_H

#include "base/slice.h"

#include <openssl/ssl.h>

/* Some record names who signs, not the certificate itself: the name in that counts then (3.1.2). */
bool dane_is_by_name(struct slice records);

/* Before the handshake, with a context that SSL_CTX_dane_enable was called for: only a certificate that a record
 * matches will do. host: whose records they are; domain: whose mail it takes, the certificate may bear that name, too.
 * Returns how many records can be used; 0: none, and any certificate will do (2.2); negative: OpenSSL failed. */
int dane_expect(SSL *ssl, const char *host, const char *domain, struct slice records);

#endif
