/* What client.c and search.c share. */
#ifndef NODE_DIRECTORY_LDAP_INTERNAL_H
#define NODE_DIRECTORY_LDAP_INTERNAL_H

#include "node/identity/directory/ldap/stream.h"

#include <ldap.h>

struct ldap_client {
    const struct ldap_config *config;
    const struct ldap_server *server;
    struct ldap_stream stream;
    LDAP *session;
    int64_t deadline_ms; /* 0: none */
    int bind_result;
};

/* Call before each request; no request may be sent if it fails. */
int ldap_client_request_begin(struct ldap_client *c, struct err_detail *e);
/* The error for a request that libldap did not send. */
int ldap_client_request_failed(struct ldap_client *c, int code, struct err_detail *e);
/* The next message in reply to a request; ldap_msgfree it. */
int ldap_client_receive(struct ldap_client *c, int id, LDAPMessage **message_r, struct err_detail *e);
/* The LDAP result code of a final message, which is described in e unless it is LDAP_SUCCESS. controls_r may be NULL. */
int ldap_client_result(struct ldap_client *c, LDAPMessage *message, LDAPControl ***controls_r, struct err_detail *e);

#endif
