/* The self-test: uses this node's listeners in turn as a client does, and judges their certificates. Main thread. */
#ifndef NODE_READINESS_SELF_TEST_H
#define NODE_READINESS_SELF_TEST_H

#include "node/frontend/tls/tls.h"
#include "node/operations/readiness/drift.h"
#include "node/core/runtime/services.h"

#include <uv.h>

constexpr uint32_t SELF_TESTS = 1U << TEST_SESSION | 1U << TEST_CERTIFICATE_DATES | 1U << TEST_CERTIFICATE_ISSUER |
                                1U << TEST_CERTIFICATE_TRUST | TESTS_OF_NAMES;

struct self_test;

/* A new array with the first name of the certificate of each [tls NAME] section. */
json_t *sni_names(struct tls *tls);

struct self_test *self_test_new(struct services *s, const struct config *c, struct tls *tls, uv_loop_t *loop);
void self_test_free(struct self_test **t); /* while the loop still runs */

/* A few times a second. duties: those to test, a bit each. Without any, the session in progress is discarded. */
void self_test_tick(struct self_test *t, const struct node_configs *all, unsigned duties);
/* Repeats one of SELF_TESTS soon. All but TEST_SNI take a session with every listener. */
void self_test_repeat(struct self_test *t, enum node_test test);
/* For one of SELF_TESTS: adds the fault, if any. Returns the steady time at which the latest complete test began, or 0. */
int64_t self_test_result(struct self_test *t, const struct node_configs *all, enum node_test test, struct fault *fault);

#endif
