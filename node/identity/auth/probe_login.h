/* The credentials of the built-in probe. They are derived from the cluster's key, the hour and the time of the last
 * restore or recovery, and are stored nowhere. */
#ifndef NODE_AUTH_PROBE_LOGIN_H
#define NODE_AUTH_PROBE_LOGIN_H

#include "node/core/runtime/services.h"
#include "protocol/backend_auth.h"

enum probe_token_use {
    PROBE_TOKEN_PASSWORD,
    PROBE_TOKEN_MARK,   /* travels unencrypted (node/frontend/tls/tls_mark.h), and gives no access */
    PROBE_TOKEN_SENDER, /* the local part of its sender on the SMTP port, which may send mail to the probe */
};
struct probe_token {
    char text[33];
};

/* Any thread of a member. A token is valid for one to two hours. */
struct probe_token probe_token_make(const struct services *s, enum probe_token_use use);
bool probe_token_is_valid(const struct services *s, enum probe_token_use use, struct slice token);

#define PROBE_SENDER_DOMAIN "@merlion.invalid"
bool probe_sender_is_valid(const struct services *s, struct slice address);

/* Completes the login if it has the probe's password. Login throttling does not apply, so guesses cannot lock the probe out.
 * False: the operation is untouched, and is an ordinary login. On a worker. */
bool probe_login(struct backend *b, struct backend_auth *op);

#endif
