/* Authentication: the login operation of protocol/backend_auth.h, and the state that all logins of a node share. */
#ifndef NODE_AUTH_AUTH_H
#define NODE_AUTH_AUTH_H

#include "node/core/runtime/metrics.h"
#include "node/core/runtime/worker_backend.h"
#include "protocol/backend_auth.h"

struct activity_table;

/* Creates the hashing pool, login throttling, the authentication cache and their secrets in s. Main thread. */
void logins_open(struct services *s, unsigned cores, struct metrics *m);
/* After the workers have stopped; the hashing pool must be freed before them (hashing_free). */
void logins_close(struct services *s);

/* The activity that logins and the two functions below collect. */
struct activity_table *logins_activity(const struct services *s);
/* A user has submitted a message to so many recipients. Any thread. */
void logins_count_sent(const struct services *s, uint64_t account, unsigned recipients);
void logins_count_web(const struct services *s, uint64_t account, struct slice client);
/* For listeners_count_downloads, with the services as its argument. Any thread. */
void logins_count_download(void *services, uint64_t account, uint64_t bytes);

/* A session's credential expires then (seconds since the epoch; 0: never). Only the earliest time is kept. Any thread. */
void logins_expiry_watch(const struct services *s, uint32_t expires);
/* True once when that time has come: call sessions_recheck, which watches the remaining sessions again. */
bool logins_expiry_due(const struct services *s);

/* backend_auth_ops. On the worker's loop. needs_app_password_r may be NULL. It is a result as in login.h, which the protocols do not
 * get, because their clients must not learn it. */
void backend_auth(struct backend *b, struct backend_auth *op, bool *needs_app_password_r);
void backend_login_lives(struct backend *b, const struct login_proof *p);

#endif
