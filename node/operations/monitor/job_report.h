/* What operators see of the background jobs: metrics, problems, and the rows of `mailctl node jobs`. Main thread. */
#ifndef NODE_OPERATIONS_MONITOR_JOB_REPORT_H
#define NODE_OPERATIONS_MONITOR_JOB_REPORT_H

#include "node/core/background/scheduler.h"
#include "node/core/cluster/questions.h"
#include "node/core/runtime/metrics.h"

#include <jansson.h>

void job_report_metrics(struct background *b, struct metrics *m);
/* Adds the jobs' own problems, and reports jobs that are overdue or keep failing. now_ms: on the steady clock. */
void job_report_problems(struct background *b, int64_t now_ms, struct conditions *out);
/* A new array with an object for each job. */
json_t *job_report_rows(struct background *b, int64_t now_ms);
/* Answers QUESTION_JOBS with that array. */
void job_report_answer(void *background, struct asked *a);

#endif
