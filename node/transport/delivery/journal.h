/* The report for the journal, as a part of the delivery's command: it is there with the mail, or both are not. */
#ifndef NODE_DELIVERY_JOURNAL_H
#define NODE_DELIVERY_JOURNAL_H

#include "node/core/command/command.h"
#include "node/core/runtime/services.h"
#include "store/command.pb-c.h"

/* Of a delivery that has one (w->messages[1]). NULL with status 0: nobody can take it now, and mail goes on; mailctl status says so.
 * ERR_NOSPACE: mail is to wait. */
Merlion__Deliver *journal_pack(struct services *s, struct arena *a, const struct write *w,
                               const struct command_body *body, int64_t lifetime_ms, int *status_r);

#endif
