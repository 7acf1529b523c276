/* The steps of mailctl directory test. Blocking: it runs on a thread of the LDAP service. */
#ifndef NODE_DIRECTORY_LDAP_DIAGNOSIS_H
#define NODE_DIRECTORY_LDAP_DIAGNOSIS_H

#include "node/identity/directory/ldap/client.h"
#include "node/core/runtime/services.h"

struct ldap_diagnosis {
    const struct services *services;
    struct ldap_config *config; /* the diagnosis unseals it */
    const char *domain;         /* canonical */
    const char *address;        /* a user to look up, or NULL */
    const char *password;       /* to bind as that user, or NULL */
};

/* {"steps": [{"step", "result": "ok", "warning" or "failed", "detail", "server", "hint"}], "failed": count, "notes": [hint]} */
json_t *ldap_diagnose(const struct ldap_diagnosis *diagnosis, const struct ldap_cancel *cancel);

#endif
