/* TLSA records (RFC 6698) of our own certificates. chain: DER, one after the other, the host's own first. Pure but for OpenSSL. */
#ifndef NODE_DOMAIN_TLSA_H
#define NODE_DOMAIN_TLSA_H

#include "base/buf.h"

#include <openssl/ssl.h>

/* Appends "3 1 1 …": the key alone, which outlasts renewals (RFC 7672 3.1.1). False: that is no certificate. */
bool tlsa_text_write(struct slice chain, struct buf *out);
/* Does that record, as dns_tlsa_next gives it, name the certificate, or an authority in its chain that vouches for the host or
 * the domain (3.2.2)? */
bool tlsa_matches(struct slice record, struct slice chain, const char *host, const char *domain);
/* Does the chain's first certificate have that name? */
bool tlsa_chain_is_for(struct slice chain, const char *host);
/* Why a client with the CA certificates of `trust` would reject the chain for that name now; NULL: it would not. */
const char *tlsa_chain_objection(struct slice chain, SSL_CTX *trust, const char *host);

#endif
