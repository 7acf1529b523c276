/* Tests whether TCP ports answer. Like HAProxy's own checks, it resets each connection in place of the handshake's last segment, so the
 * listening program neither sees nor logs it. Main thread. */
#ifndef NODE_BALANCERS_KNOCK_H
#define NODE_BALANCERS_KNOCK_H

#include "base/json.h"

#include <uv.h>

#define KNOCK_OK "ok"
#define KNOCK_LOST "lost"   /* two misses in a row, and it has answered before */
#define KNOCK_NEVER "never" /* the same, but it has not */

enum { KNOCK_ROUND_MS = 2000 };

struct knocks;

struct knocks *knocks_new(uv_loop_t *loop);
void knocks_free(struct knocks **k); /* while the loop still runs */

/* knocks_plan_end drops the targets that have not been added since its last call. owner: a load balancer's name.
 * is_slow: every fifth round is enough while the result is steady. */
void knocks_plan_add(struct knocks *k, const char *owner, const char *address, uint16_t port, bool is_slow);
void knocks_plan_end(struct knocks *k);

/* A few times a second. clock_ms: the cluster's time. True: there are new results. */
bool knocks_tick(struct knocks *k, int64_t clock_ms);
/* A new {OWNER: {ADDRESS: {"at": clock_ms, PORT: KNOCK_…}}}. It leaves out what has missed once, or has no route from here. */
json_t *knocks_results(const struct knocks *k);
/* The addresses that have answered within a day, as keys. Borrowed. */
json_t *knocks_answered(const struct knocks *k);

#endif
