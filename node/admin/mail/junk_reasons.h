/* Why messages are in Junk, from the trace records of their delivery on all nodes. Main loop. */
#ifndef NODE_ADMIN_MAIL_JUNK_REASONS_H
#define NODE_ADMIN_MAIL_JUNK_REASONS_H

#include "node/admin/admin.h"
#include "node/admin/mail/mail_scan.h"

enum { JUNK_PAGE_MAX = 100 }; /* rows */

/* In a coroutine (steps.h). Takes the reference to `page`, adds "reasons" and "checks" to each of its rows in "mail" and "silent"
 * to itself, and ends the call with it. at: the position of each row. */
void junk_reasons_answer(struct admin_call *c, json_t *page, const struct mail_position *at);

#endif
