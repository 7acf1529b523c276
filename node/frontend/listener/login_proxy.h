/* Passes the login of a mail session to the paired cluster that has its domain. On the session's worker. */
#ifndef NODE_LISTENER_LOGIN_PROXY_H
#define NODE_LISTENER_LOGIN_PROXY_H

#include "protocol/backend_auth.h"

/* For backend_auth_ops.auth. If another cluster accepts the login, the operation never completes: the session is freed, and one
 * that relays bytes takes its place. After a refusal the session continues, so the next login may go elsewhere. */
void login_proxy_auth(struct backend *b, struct backend_auth *op);

#endif
