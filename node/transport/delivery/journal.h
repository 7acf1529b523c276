/* The report for the journal, as a part of the delivery's command: it is there with the mail, or both are not. */
#ifndef NODE_DELIVERY_JOURNAL_H
#define NODE_DELIVERY_JOURNAL_H

#include "node/core/command/command.h"
#include "node/core/runtime/services.h"
#include "store/command.pb-c.h"

/* Of a delivery that has one (w->messages[1]). If nobody can take the report now, it is queued for JOURNAL_WAITING. NULL with status 0:
 * mail goes on without one, as it does before format 8. ERR_NOSPACE: mail is to wait. */
Merlion__Deliver *journal_pack(struct services *s, struct arena *a, const struct write *w,
                               const struct command_body *body, int *status_r);

#endif
