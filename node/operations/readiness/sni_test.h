/* Tests the certificates of the [tls NAME] sections, which only clients that ask for their names (SNI) see. Main thread. */
#ifndef NODE_READINESS_SNI_TEST_H
#define NODE_READINESS_SNI_TEST_H

#include "node/operations/readiness/drift.h"
#include "node/frontend/tls/tls.h"

/* A new array with the first name of each such certificate, for node_config.sni_names. */
json_t *sni_names(struct tls *tls);
/* Finds a name that most nodes have such a certificate for, and this node has no valid one. */
void sni_test(struct tls *tls, const struct node_configs *all, time_t now, struct fault *fault);

#endif
