/* The TLS client certificate of a directory configuration that has one. Any thread. */
#ifndef NODE_DIRECTORY_LDAP_CLIENT_CERT_H
#define NODE_DIRECTORY_LDAP_CLIENT_CERT_H

#include "node/identity/directory/ldap/config.h"

#include <openssl/types.h>

/* Gives the connection the certificate, its chain and its key. The configuration must be unsealed.
 * Returns 0, or ERR_INVALID with the reason in e. */
int ldap_client_cert_use(const struct ldap_config *config, SSL *tls, struct err_detail *e);
/* The same result, without a connection. */
int ldap_client_cert_check(const struct ldap_config *config, struct err_detail *e);

struct ldap_client_cert {
    char subject[256];  /* RFC 4514, in ASCII; a longer one is cut */
    int64_t expires_ms; /* wall time */
};
void ldap_client_cert_describe(const struct ldap_config *config, struct ldap_client_cert *cert_r);

#endif
