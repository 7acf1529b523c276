/* Records the DMARC results of inbound mail for aggregate reports (RFC 9990). */
#ifndef NODE_INBOUND_CHECKS_DMARC_RESULTS_H
#define NODE_INBOUND_CHECKS_DMARC_RESULTS_H

#include "io/dns.h"
#include "node/transport/inbound/checks/checks.h"
#include "node/transport/inbound/checks/dmarc_tally.h"
#include "protocol/dmarc/dmarc.h"

/* Is check.dmarc_reports on, and can every node send the reports? Any thread. */
bool checks_dmarc_reports_enabled(struct services *s);
/* Owned by c. Any thread. */
struct dmarc_tally *checks_dmarc_tally(struct checks *c);
/* Gives the walk the answer to its TXT query. Pure; authors.c */
void walk_answer(struct dmarc_walk *w, const struct dns_answer *a);

/* ---- within this module, on its thread ---- */

struct run;
/* After the final verdict. applied: the part of it that follows from DMARC. */
void dmarc_result_count(const struct run *r, enum check_verdict applied);
/* Did DKIM and SPF pass for an aligned domain? align.c */
void run_alignment(const struct run *r, bool *dkim_r, bool *spf_r);

#endif
