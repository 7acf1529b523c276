/* The node's LDAP service, which checks directory users' passwords (ldap_password_check in node/identity/directory/credential.h). */
#ifndef NODE_DIRECTORY_LDAP_SERVICE_H
#define NODE_DIRECTORY_LDAP_SERVICE_H

#include "node/identity/directory/ldap/pool.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"

/* Main thread. It has no threads until they are needed. */
struct ldap_service *ldap_service_new(struct services *services, struct metrics *metrics);
/* Call before replication stops. Pending and later checks end with ERR_UNAVAILABLE. It does not wait for any server. */
void ldap_service_stop(struct ldap_service *service);
void ldap_service_free(struct ldap_service **service);

/* Main thread, several times a second. Tests the directories that have failed a login, and reports those that still fail. */
void ldap_service_tick(struct ldap_service *service, struct conditions *out);

/* An account whose directory does not answer, or 0. Another node can test whether it fares better: the next tick looks the
 * account up. ldap_service_answered_ms has the steady time at which that last succeeded, or 0. */
uint64_t ldap_service_failing_account(struct ldap_service *service);
void ldap_service_test(struct ldap_service *service, uint64_t account);
int64_t ldap_service_answered_ms(struct ldap_service *service, uint64_t account);

/* Runs an administrator's job on threads that logins do not use. Results as ldap_pool_submit. */
int ldap_service_submit(struct ldap_service *service, struct ldap_job *job);

#endif
