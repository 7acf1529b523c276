/* A blocking LDAPv3 client (RFC 4511) on libldap: verified TLS, paged searches (RFC 2696) and Active Directory's
 * range retrieval. Referrals are never followed. Every wait has a timeout and can be canceled.
 * One thread at a time uses a client, and never a thread that runs an event loop. */
#ifndef NODE_DIRECTORY_LDAP_CLIENT_H
#define NODE_DIRECTORY_LDAP_CLIENT_H

#include "node/identity/directory/ldap/config.h"

/* Set it from any thread: calls that wait return ERR_CANCELED within LDAP_CANCEL_POLL_MS. All zero is "not canceled". */
struct ldap_cancel {
    _Atomic bool requested;
};
enum { LDAP_CANCEL_POLL_MS = 100 };

struct ldap_client;

/* Connects to config->servers[server], and binds as the service account. `config` must be unsealed. It and `cancel` (may be NULL)
 * must outlive the client. Returns 0, ERR_CANCELED, or ERR_UNAVAILABLE with the reason in e. */
int ldap_client_open(const struct ldap_config *config, unsigned server, const struct ldap_cancel *cancel,
                     struct ldap_client **client_r, struct err_detail *e);
void ldap_client_free(struct ldap_client **client); /* never waits; NULL is fine */

/* ---- searches ---- */

struct ldap_values {
    const struct slice *values; /* each is followed by a NUL, and may contain NULs */
    size_t n;
};
/* Valid only during the callback. */
struct ldap_entry {
    const char *dn;
    /* Parallel to ldap_query.attributes. Values that the server sent in ranges are complete, and an objectGUID is text, as
     * Windows shows it but in lower case. */
    const struct ldap_values *attributes;
};
struct ldap_query {
    const char *base;
    const char *filter;
    const char *const *attributes; /* a NULL element is not requested and has no values */
    size_t attribute_n;
    bool unpaged; /* for lookups that match few entries */
    /* Returns 0, or an error that ends the search and becomes its result. Must not use the client. */
    int (*each)(void *arg, const struct ldap_entry *entry);
    void *arg;
};
/* Searches the subtree. 0 means COMPLETE: the server confirmed every page and every range, and each() has seen every entry.
 * Any other result means INCOMPLETE, with the reason in e, whatever each() has seen; free the client then.
 *
 *   ERR_TOOBIG       the server's size, time or administrative limit ended the search
 *   ERR_NOTFOUND     the base does not exist, or is a referral
 *   ERR_DENIED       the service account may not search
 *   ERR_INVALID      bad filter or base
 *   ERR_TIMEOUT, ERR_UNAVAILABLE, ERR_PROTOCOL, ERR_CANCELED
 *
 * Continuation references, which Active Directory returns for its other partitions, are ignored. */
int ldap_client_search(struct ldap_client *client, const struct ldap_query *query, struct err_detail *e);

/* ---- single steps, for logins and for mailctl directory test ---- */

enum ldap_step { LDAP_STEP_LOOKUP, LDAP_STEP_CONNECT, LDAP_STEP_TLS };
struct ldap_connect_failure {
    enum ldap_step step;
    long verify_result; /* why the certificate was rejected (X509_V_ERR_...), or X509_V_OK */
    bool certificate_requested;
};
/* Connects to config->servers[server] and starts TLS, without a bind. No call on the client waits beyond deadline_ms
 * (clock_steady_ms; 0: only the configured timeout applies). On failure, *failed_r says where and why. */
int ldap_client_connect(const struct ldap_config *config, unsigned server, const struct ldap_cancel *cancel,
                        int64_t deadline_ms, struct ldap_client **client_r, struct ldap_connect_failure *failed_r,
                        struct err_detail *e);
void ldap_client_set_deadline(struct ldap_client *client, int64_t deadline_ms);
/* False if it is empty (servers accept that as an unauthenticated bind, RFC 4513 5.1.2), contains a NUL or is too long. */
bool ldap_password_is_usable(struct slice password);
/* A simple bind. ERR_DENIED: the server refused the credentials, or the password is not usable and was not sent. Other errors say
 * nothing about the password. Two are replies, after which the connection still works: ERR_BUSY, for an account that the server
 * declines to check, and ERR_PROTOCOL, for a failure of the server. */
int ldap_client_bind(struct ldap_client *client, const char *dn, struct slice password, struct err_detail *e);
/* Binds as the service account. Without one, binds as the client certificate's identity (SASL EXTERNAL), or anonymously. */
int ldap_client_bind_service(struct ldap_client *client, struct err_detail *e);
/* Did the server ask for a client certificate? With TLS 1.3, its refusal shows only in the first request. */
bool ldap_client_certificate_requested(const struct ldap_client *client);
/* The LDAP result code (RFC 4511 4.1.9) of the reply to the last bind; 0 if there was no reply. */
int ldap_client_bind_result(const struct ldap_client *client);

#endif
