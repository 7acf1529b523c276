/* The totals of a domain's DMARC reports, for other commands. Main loop. */
#ifndef NODE_ADMIN_DOMAINS_REPORTS_H
#define NODE_ADMIN_DOMAINS_REPORTS_H

#include "node/admin/admin.h"
#include "protocol/report/summary.h"

/* A step (steps.h) that adds up the last 30 days for the call's domain `name`, as mailctl domain reports does. The totals are zero if
 * the reports cannot be read, or not within a few seconds. Does not end the call. */
struct report_dmarc_totals admin_dmarc_totals_get(struct admin_call *c);

#endif
