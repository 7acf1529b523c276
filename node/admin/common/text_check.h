/* Keeps invisible characters (protocol/admin/invisible.h) out of new addresses, domains and settings. The checks run
 * before a command is proposed, because the state machine must accept what earlier releases wrote to the log. Any thread. */
#ifndef NODE_ADMIN_TEXT_CHECK_H
#define NODE_ADMIN_TEXT_CHECK_H

#include "node/admin/admin.h"

/* For an address or a domain. One that exists already passes, so that it stays usable. Returns 0 or ERR_INVALID. */
int text_check_name(struct store_view *v, const char *name, struct err_detail *e);
/* The same for an argument of the call, a string or a list, if it is given. A string is a new name, and cannot be "*@DOMAIN".
 * False: the call has failed. Main loop. */
bool text_check_argument(struct admin_call *c, const char *argument);

/* Removes from a setting's value what a text editor adds: byte order marks at the start of a line, and the CR of line ends.
 * Works in place. Returns 0, or ERR_INVALID if another invisible character remains. */
int text_check_setting(const char *name, char *value, struct err_detail *e);

#endif
