/* Crash records as the operator sees them. Any thread. */
#ifndef NODE_CRASH_REPORT_H
#define NODE_CRASH_REPORT_H

#include "replication/condition.h"

#include <jansson.h>

struct store;

/* A new array of the records that are not cleared, newest first, as `mailctl crash list --json` shows them. */
json_t *crash_report(struct store *store);
/* The condition of one of its rows: CONDITION_NODE_CRASHED if it blocks nothing. */
enum condition_code crash_report_condition(const json_t *row);

#endif
