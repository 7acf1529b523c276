/* The totals of a domain's DMARC reports, for other commands. Main loop. */
#ifndef NODE_ADMIN_DOMAINS_REPORTS_H
#define NODE_ADMIN_DOMAINS_REPORTS_H

#include "node/admin/admin.h"
#include "protocol/report/summary.h"

/* totals: zero if the reports cannot be read, or not within a few seconds. */
typedef void admin_dmarc_totals_done(void *arg, struct report_dmarc_totals totals);
/* Adds up the last 30 days for the call's domain `name`, as mailctl domain reports does. Does not end the call. `done` is called once,
 * possibly before this returns. */
void admin_dmarc_totals_get(struct admin_call *c, admin_dmarc_totals_done *done, void *arg);

#endif
