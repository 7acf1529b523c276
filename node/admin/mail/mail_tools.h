/* What the handlers of `mail search`, `mail purge`, `undelete matching`, `expire` and `user export` share. Main loop. */
#ifndef NODE_ADMIN_MAIL_TOOLS_H
#define NODE_ADMIN_MAIL_TOOLS_H

#include "node/admin/admin.h"
#include "node/admin/mail/mail_scan.h"

/* Functions that return bool have ended the call with an error if they return false. */

/* Fills a zeroed scan from the call's arguments. The caller closes it either way. */
bool mail_scan_from_call(struct admin_call *c, struct mail_scan *s);
/* The last address in From: unlike the first one, it cannot be part of a display name. "" if there is none. Any thread. */
json_t *mail_from_address(struct slice summary);
/* Reports progress if *reported_ms is a second old. Does not end the call. */
void mail_scan_progress(struct admin_call *c, const struct mail_scan *s, const char *what, int64_t *reported_ms);
/* Marks the result as partly done if the scan could not search some messages. */
void mail_scan_gaps_report(const struct mail_scan *s, json_t *data);

#endif
