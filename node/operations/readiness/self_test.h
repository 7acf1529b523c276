/* The self-test: uses this node's listeners in turn as a client does, and judges the certificate that they show. Main thread. */
#ifndef NODE_READINESS_SELF_TEST_H
#define NODE_READINESS_SELF_TEST_H

#include "node/core/config/config.h"
#include "node/operations/readiness/drift.h"
#include "node/core/runtime/services.h"

#include <uv.h>

struct self_test;

struct self_test *self_test_new(struct services *s, const struct config *c, uv_loop_t *loop);
void self_test_free(struct self_test **t); /* while the loop still runs */

/* A few times a second. duties: those to test, a bit each. Without any, the session in progress is discarded. */
void self_test_tick(struct self_test *t, const struct node_configs *all, unsigned duties);
/* Tests every listener soon, instead of in its turn. */
void self_test_repeat(struct self_test *t);

/* For TEST_SESSION and TEST_CERTIFICATE_…: adds the fault, if any. Returns the steady time at which the latest complete test began,
 * or 0. */
int64_t self_test_result(const struct self_test *t, enum test test, struct fault *fault);

#endif
