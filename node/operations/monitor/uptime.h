/* Records the probe's samples and the request counts for the availability report. Main thread; a thread of its own does the writing.
 *
 *   sample ─► pending records ─► DIR/uptime, within a second
 *                   ├──────────► the replicated state, every few minutes and after any change of members or leader
 *                   └──────────► the answer to QUESTION_UPTIME, so that a report is current */
#ifndef NODE_MONITOR_UPTIME_H
#define NODE_MONITOR_UPTIME_H

#include "node/core/background/job.h"
#include "node/core/cluster/health_report.h"
#include "node/core/cluster/questions.h"
#include "node/operations/monitor/uptime_sources.h"

struct uptime;

/* The arguments must stay until its jobs have stopped. */
struct uptime *uptime_new(struct services *s, const char *data_dir, struct probe *probe, struct health_report *health,
                          struct questions *questions);
/* Once the node is a member. */
void uptime_start(struct uptime *u);
/* A few times a second. The state is recorded with the probe's next sample. */
void uptime_sender_note(struct uptime *u, const struct uptime_sender *sender);
/* The writer, which blocks; and on the main loop, the report of an error budget that burns fast. */
extern const struct background_calls uptime_job, error_budget_job;
void uptime_free(struct uptime **u);

#endif
