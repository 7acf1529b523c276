/* Authentication: the login operation of protocol/backend_auth.h, and the state that all logins of a node share. */
#ifndef NODE_AUTH_AUTH_H
#define NODE_AUTH_AUTH_H

#include "node/runtime/metrics.h"
#include "node/runtime/worker_backend.h"
#include "protocol/backend_auth.h"

/* Creates the hashing pool, login throttling, the authentication cache and their secrets in s. Main thread. */
void logins_open(struct services *s, unsigned cores, struct metrics *m);
/* After the workers have stopped; the hashing pool must be freed before them (hashing_free). */
void logins_close(struct services *s);

/* On the worker's loop. */
void backend_auth(struct backend *b, struct backend_auth *op);

#endif
