/* What a user is told by mail when there is little room left. Pure. */
#ifndef SMTP_WARNING_H
#define SMTP_WARNING_H

#include "protocol/backend_mailbox.h"

/* Instead of our words: lines of UTF-8, the first of which is the subject. {percent}, {address} and {facts} stand for how full the
 * mailbox is, whose it is, and what it has of what it may have, a line each. */
int warning_text_check(struct slice text, struct err_detail *e);
/* The whole message, but for its Return-Path. text: as above, or empty. host: whose server it is. */
void warning_write(const struct quota_info *q, struct slice address, const char *host, int64_t now_ms,
                   struct slice text, struct buf *out);
/* The same for any notification: `text` has no placeholders. */
void warning_message_write(struct slice address, const char *host, int64_t now_ms, struct slice text, struct buf *out);

#endif
