/* Crash records as the operator sees them. Any thread. */
#ifndef NODE_CRASH_REPORT_H
#define NODE_CRASH_REPORT_H

#include <jansson.h>

struct store;

#define PROBLEM_MESSAGE_BLOCKED "message-blocked"
#define PROBLEM_REQUEST_BLOCKED "request-blocked"

/* A new array of the records that are not cleared, newest first, as `mailctl crash list --json` shows them. */
json_t *crash_report(struct store *store);
/* The problem code of one of its rows, or NULL if it blocks nothing. */
const char *crash_report_problem(const json_t *row);

#endif
