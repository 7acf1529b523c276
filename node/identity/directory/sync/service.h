/* The directory sync service. On the leader, a background job starts a thread for each sync that is due or requested: one at
 * a time for a domain, and a few at a time in all.
 *
 * The results of past syncs are kept in the leader's memory, because an unchanged sync must not write to the log. Other nodes
 * ask for them with QUESTION_DIRECTORY_SYNC. Main thread. */
#ifndef NODE_DIRECTORY_SYNC_SERVICE_H
#define NODE_DIRECTORY_SYNC_SERVICE_H

#include "node/core/background/job.h"
#include "node/core/cluster/questions.h"
#include "node/core/runtime/metrics.h"

struct directory_sync;

struct directory_sync *directory_sync_new(struct services *s, struct metrics *m);
extern const struct background_calls directory_sync_job;
void directory_sync_free(struct directory_sync **d);

/* A question_answerer. Questions and answers are JSON objects; a node that is not the leader answers nothing.
 *
 *   {"op": "status", "domain", "after", "index"}
 *                                          the data of mailctl directory status, with the domains as of that log index
 *   {"op": "sync", "token", "domain", "actor", "dry_run", "allow_removals", "adopt"}
 *                                          starts a sync unless one has that token. The asker repeats the question, so a new
 *                                          leader starts it again
 *   {"op": "rows", "token", "offset"}      a further page of a finished one
 *
 * The answer has "progress", "data", or "code", "error" and "hint". */
void directory_sync_answer(void *arg, struct asked *a);

#endif
