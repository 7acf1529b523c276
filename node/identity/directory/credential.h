/* Credentials that an external service checks: a directory user's password (LDAP) and an access token (OpenID Connect).
 * Accounts always live in the replicated state; these checks are the only lookups that leave the node.
 *
 * A domain's services are configured in its attributes (store/attributes.h). The two are independent: LDAP may supply the users
 * of a domain whose logins use OpenID Connect. */
#ifndef NODE_DIRECTORY_CREDENTIAL_H
#define NODE_DIRECTORY_CREDENTIAL_H

#include "base/task.h"
#include "store/store.h"

struct ldap_service;
struct oidc_service;

/* Of a domain: its configuration, as JSON. */
#define ATTRIBUTE_LDAP "directory.ldap"
#define ATTRIBUTE_OIDC "directory.oidc"
/* Of a domain while its sync fails, so that the directory may have addresses that the cluster lacks. */
#define ATTRIBUTE_DIRECTORY_FAILING "directory.failing"
/* Of an account that a directory manages: its objectGUID or entryUUID, as text. Accounts without it stay local. */
#define ATTRIBUTE_DIRECTORY_ID "directory.id"
/* Of such an account: changes when the directory reports a new password. Cached logins depend on it. */
#define ATTRIBUTE_DIRECTORY_PASSWORD_STAMP "directory.password-stamp"

/* The caller's, with everything that it points to, until the task runs. The task always runs, once, and never inside the call. */
struct credential_check {
    struct task task; /* set run */
    struct task_queue *home;
    uint64_t account;    /* whom the client claims to be; 0, for a token only: the client gave no name */
    struct slice secret; /* the password or the token */
    /* Results. status: 0, ERR_DENIED, or ERR_UNAVAILABLE or ERR_BUSY if the service could not be asked in time.
     * A token that is accepted sets `account`. */
    int status;
    const char *reason; /* for the log, unless status is 0; a static string */
    uint32_t cache_s;   /* how long an accepted credential may be accepted again without a check */
    int64_t issued_s;   /* of an accepted token: its iat, which Entra ID dates five minutes back; 0: it has none */
    int64_t expires_s;  /* of an accepted token; a minute from now if it has no lifetime left or states none */
    bool unanswered;    /* the password was sent, but no reply came: the directory may have counted a failure */
    /* For a password. lookup_only: read the entry, but send no password; the status is then never 0. */
    bool lookup_only;
    bool repeatable;         /* it is known to have been right: send it to the next server if no reply comes */
    bool disabled;           /* with ERR_DENIED: the entry is disabled, so the password was not sent */
    bool locked_out;         /* with ERR_DENIED: the directory has locked the entry after wrong passwords */
    uint64_t password_stamp; /* checksum64 of the entry's password stamp; 0: it has none */
};

/* Any thread. */
void ldap_password_check(struct ldap_service *service, struct credential_check *check);
void oidc_token_check(struct oidc_service *service, struct credential_check *check);

/* Does any domain accept tokens? Decides whether OAUTHBEARER and XOAUTH2 are advertised. Any thread; cheap. */
bool oidc_in_use(struct oidc_service *service);

#endif
