/* The last part of mailctl domain check: whether the received reports allow a stricter DMARC policy. Main loop. */
#ifndef NODE_ADMIN_DOMAINS_DMARC_ADVICE_H
#define NODE_ADMIN_DOMAINS_DMARC_ADVICE_H

#include "node/admin/admin.h"

/* A step (steps.h) that adds a note to `records` if there are reports. step: from dmarc_next_step. */
void admin_dmarc_advise(struct admin_call *c, json_t *records, const char *step);

#endif
