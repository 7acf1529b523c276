/* Damage in what the node keeps in LMDB, its state and its index of bodies: looked for before they are opened at each
 * start, once a day while the node runs, and by `maild check`.
 *
 *   start, state damaged    DIR/state ─► DIR/state.damaged, and the node goes on with none: the log and a peer's copy
 *                           (replication/core/sync.c) make it anew; it serves no client before. Then it is removed.
 *   start, index damaged    blob_open makes it anew from the segments
 *   running, any damage     the process ends; the next start heals
 *
 * A file larger than [store] start_check_mb is checked in the background right after the start instead, unless the last
 * run left the data suspect (node/operations/maintenance/suspect.h). After any other crash the node stays in reserve (replication/health.h)
 * until that check has passed.
 */
#ifndef NODE_MAINTENANCE_CHECK_H
#define NODE_MAINTENANCE_CHECK_H

#include "node/core/background/job.h"
#include "node/core/config/config.h"
#include "replication/condition_list.h"
#include "store/bodies.h"
#include "store/store.h"

/* Checks and opens both, under the data directory's lock. *deferred_r: checker_job must start soon.
 * *corrupt_r: one of them was corrupt, and is rebuilt in this run. */
int check_and_open(const struct config *c, const struct store_options *so, const struct blob_options *bo,
                   struct store **s_r, struct blob_log **b_r, bool *deferred_r, bool *corrupt_r, struct err_detail *e);

struct checker;
/* damaged is called on the job's thread, and does not return. */
struct checker *checker_new(void (*damaged)(void *arg, int status, const char *why), void *arg);
extern const struct background_calls checker_job; /* with an interval of 0, it passes only once */
/* The check that a crash made necessary has not passed yet. c may be NULL. */
bool checker_is_owed(const struct checker *c);
/* Reports that check and its progress. */
void checker_problem(const struct checker *c, bool in_reserve, struct conditions *out);

/* `maild check`: says on standard output what it found. Returns the exit code: */
enum { CHECK_WHOLE = 0, CHECK_FAILED = 1, CHECK_STATE_DAMAGED = 3, CHECK_INDEX_DAMAGED = 4, CHECK_BODIES_DAMAGED = 5 };
int check_command(const struct config *c);

#endif
