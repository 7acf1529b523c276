/* The calendar process: a parser process (node/core/sandbox/child.h) that runs only the jobs of request.h, at normal priority. */
#ifndef NODE_CALENDAR_CHILD_H
#define NODE_CALENDAR_CHILD_H

#include "base/buf.h"

#define CALENDAR_WORD "--calendar-parser"

_Noreturn void calendar_child_main(void);
/* Runs one job in the calling process, which has called zone_names_load. */
void calendar_job_run(struct slice job, struct buf *result);

#endif
