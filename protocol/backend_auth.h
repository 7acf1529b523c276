/* The authentication part of the backend: password checks for IMAP, POP3, SMTP submission and ManageSieve.
 * Threads and operations follow the conventions of protocol/backend.h. */
#ifndef PROTOCOL_BACKEND_AUTH_H
#define PROTOCOL_BACKEND_AUTH_H

#include "protocol/backend.h"

/* Checks a password off the loop; who guesses waits for the answer. Status 0, ERR_DENIED (unknown user, wrong password, locked:
 * alike), ERR_BUSY (too many tries, or too many passwords wait to be checked), ERR_UNAVAILABLE. Failures are logged. user and password are copied or used before the call returns; wipe
 * yours. Status 0 implies a successful read barrier (struct backend_sync) that began after the call. */
struct backend_auth {
    struct backend_op op;
    struct slice user, password; /* user: address as typed */
    bool bearer;                 /* password is an OAuth 2 access token; user may then be empty */
    struct slice client;         /* peer's address text, counted against guessing */
    uint64_t account;            /* result */
    char address[320];           /* result: canonical address */
    struct login_proof proof;    /* result */
    bool protocol_off;           /* result, with ERR_DENIED: the password is right, but not for this protocol */
};

struct backend_auth_ops {
    void (*auth)(struct backend *b, struct backend_auth *op);
    /* For the host, a few times an hour: a session that began with this proof lives. */
    void (*login_lives)(struct backend *b, const struct login_proof *p);
    /* Does any domain accept access tokens? NULL: none does. */
    bool (*accepts_tokens)(struct backend *b);
};

/* Clients choose OAUTHBEARER or XOAUTH2 when they see it, so both are offered only if this is true. */
static inline bool backend_accepts_tokens(struct backend *b)
{
    return b->auth->accepts_tokens && b->auth->accepts_tokens(b);
}

#endif
