/* Runs the passes of all migrations while this node leads, and records their progress. Main loop. */
#ifndef NODE_MIGRATION_RUNNER_H
#define NODE_MIGRATION_RUNNER_H

#include "node/transfer/import/import.h"

struct migration_runner;

/* refusal_text: as for import_begin. */
struct migration_runner *migration_runner_new(struct loop *loop, struct services *s, struct imports *imports,
                                              const char *(*refusal_text)(const char *text));
/* A few times a second, on a member. */
void migration_runner_tick(struct migration_runner *r, const struct replication_now *now);
void migration_runner_problems(const struct migration_runner *r, struct member_problems *problems);
/* After the loop has ended. Kills the children. */
void migration_runner_free(struct migration_runner **r);

#endif
