/* Runs the passes of all migrations while this node leads, and records their progress. Main loop. */
#ifndef NODE_MIGRATION_RUNNER_H
#define NODE_MIGRATION_RUNNER_H

#include "node/core/background/job.h"
#include "node/transfer/import/import.h"

struct migration_runner;

/* refusal_text: as for import_begin. */
struct migration_runner *migration_runner_new(struct loop *loop, struct services *s, struct imports *imports,
                                              const char *(*refusal_text)(const char *text));
/* It runs on every member, because a former leader has to end its passes. Closing it kills the children. */
extern const struct background_calls migration_job;

#endif
