/* Checks a user's credential: a local password, a directory password, an app password or an access token. Mail sessions come
 * here through backend_auth (auth.h); other callers need only a loop. */
#ifndef NODE_AUTH_LOGIN_H
#define NODE_AUTH_LOGIN_H

#include "io/loop.h"
#include "node/core/runtime/address.h"
#include "node/core/runtime/services.h"
#include "protocol/backend.h"

/* Saves a connection that sends its password with every request the slow hash of password_proof. Every other step of a login is
 * still done. All zero: empty. `input` is a fast hash of the password, so wipe it when the connection ends. */
struct login_memo {
    struct login_proof input, proof;
};

/* The caller's until done runs. `user` and `secret` are copied by login_check; the other pointers must stay valid. */
struct login_request {
    struct services *services;
    struct loop *loop;
    void (*done)(struct login_request *r); /* on the loop, once, never inside the call */
    struct slice user, secret;             /* user: as typed; may be empty for a token */
    bool bearer;                           /* the secret is an OAuth 2 access token */
    /* session_ops.protocol. NULL: not a mail protocol, so app passwords are not accepted, and neither the protocol switches nor
     * the app password policy apply. */
    const char *protocol;
    struct slice client;      /* the peer's address, as text */
    const char *session;      /* for the log; may be NULL */
    const _Atomic bool *gone; /* set once the client has hung up; may be NULL */
    bool no_wait;             /* a throttled login fails at once, instead of waiting for its turn */
    bool is_read_only;        /* the node has no quorum, and its own state decides */
    struct login_memo *memo;  /* read and replaced; may be NULL */
    /* Results. status: 0, ERR_DENIED, ERR_BUSY (throttled), ERR_STALE (the domain has moved) or ERR_UNAVAILABLE. */
    int status;
    bool
        protocol_off; /* with ERR_DENIED: the credential is right, but not for this protocol, or the domain is suspended */
    bool
        needs_app_password; /* with ERR_DENIED: the password is right, but does not suffice. The client must not be told */
    uint64_t account;
    char address[ADDRESS_TEXT_MAX];
    struct login_proof proof;  /* see session_credential.h */
    uint64_t password_version; /* account_password_version, as of the check of a password */
    int64_t token_expires_ms;  /* of a token that came without a user name; otherwise 0 */
};

/* On the request's loop. Failures are logged and counted. */
void login_check(struct login_request *r);

/* The value of the log's field "session" for web logins. */
#define LOGIN_WEB_SESSION "web"
enum login_refusal { REFUSED_CODE, REFUSED_CODE_THROTTLED, REFUSED_ID_TOKEN, REFUSED_NETWORK };
/* Logs and counts a web login that a check other than login_check has refused. Any thread. */
void login_refusal_report(const struct services *s, const char *account, const char *client, enum login_refusal why,
                          const char *detail);

#endif
