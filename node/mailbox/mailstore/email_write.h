/* The part of a write that is JMAP's (node/mailbox/mailstore/email.h), for write.c. On the worker's loop. */
#ifndef NODE_MAILSTORE_EMAIL_WRITE_H
#define NODE_MAILSTORE_EMAIL_WRITE_H

#include "node/core/command/command.h"
#include "node/mailbox/mailstore/email.h"
#include "node/mailbox/mailstore/pace.h"

/* Clears the results, and sets the pace of a WRITE_COMMAND. */
void email_write_begin(struct mailstore_write *w, struct pace *pace);
/* Before a part of a delivery. Only the queue can complete a submission whose node dies between two parts. */
int email_write_check(struct mailstore_write *w, bool is_last_part);
/* Adds to what command_make has made. bodies: of w->w.messages. */
void email_write_pack(struct mailstore_write *w, struct arena *a, const struct command_body *bodies,
                      Merlion__Command *c);
/* Takes the result of a command. Returns whether another command must follow. */
bool email_write_applied(struct mailstore_write *w, struct services *s, const Merlion__Result *r);

#endif
