/* The TCP and TLS connection under an LDAP session. libldap does no network I/O of its own: its name lookups and TLS handshakes
 * cannot be canceled, and its TLS library and options differ between distributions. Blocking; one thread. */
#ifndef NODE_DIRECTORY_LDAP_STREAM_H
#define NODE_DIRECTORY_LDAP_STREAM_H

#include "node/identity/directory/ldap/client.h"

#include <openssl/types.h>

/* Start with fd -1. Calls return 0, ERR_TIMEOUT, ERR_CANCELED or ERR_UNAVAILABLE. */
struct ldap_stream {
    int fd;
    SSL *tls;
    const struct ldap_cancel *cancel; /* may be NULL */
    int64_t deadline_ms;              /* clock_steady_ms */
    int status;                       /* the first failure; all later calls repeat it */
    struct err_detail why;            /* its reason */
    bool is_resolved;                 /* the name lookup has succeeded */
    long verify_result;               /* X509_V_OK, or why the certificate was rejected */
    bool certificate_requested;       /* the server has asked for a client certificate */
};

int ldap_stream_connect(struct ldap_stream *s, const char *host, uint16_t port);
/* Verifies the chain against config->ca, and the name or IP address `host`. Offers the configuration's client certificate. */
int ldap_stream_start_tls(struct ldap_stream *s, const char *host, const struct ldap_config *config);
int ldap_stream_read(struct ldap_stream *s, void *p, size_t max, size_t *n_r); /* at least one byte */
int ldap_stream_write(struct ldap_stream *s, struct slice bytes);
/* Records a failure, unless there is one already, and returns the recorded one. */
int ldap_stream_fail(struct ldap_stream *s, int code, const char *why);
void ldap_stream_close(struct ldap_stream *s);

/* How many certificates the PEM text has; 0 if it also contains anything else, such as a private key. */
unsigned ldap_ca_count(const char *pem);

#endif
