/* The background job that returns wasted disk space: it repacks the metadata store (store/repack.h) and the indexes of the blob
 * logs, under the disruption lock. A thread of its own. */
#ifndef NODE_MAINTENANCE_REPACK_H
#define NODE_MAINTENANCE_REPACK_H

#include "node/core/background/job.h"

struct checker;
struct config;
struct repacker;

/* The arguments must outlive its job; checker may be NULL. */
struct repacker *repacker_new(const struct config *config, const struct checker *checker);
void repacker_free(struct repacker **r);
extern const struct background_calls repack_job;
/* For repack_claims_told (node/core/cluster/disruption_0_8.h). */
struct repack_claims *repacker_claims(struct repacker *r);

#endif
