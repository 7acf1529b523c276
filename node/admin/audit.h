/* Keeps one actor from pushing the records of others out of the audit log. Each has hourly shares (trace.h): when the share for
 * changes is used up, further changes are refused; when another one is, a record says that further ones are dropped. Main thread. */
#ifndef NODE_ADMIN_AUDIT_H
#define NODE_ADMIN_AUDIT_H

#include "node/admin/admin.h"
#include "node/trace/note.h"

/* False: the call would need a record, and its principal has used up its share. */
bool audit_has_room(const struct admin_call *c);
/* Records that the principal was denied `command`, for which it would have to be allowed `verb`. */
void audit_denial(const struct admin_host *host, const struct principal *p, const struct admin_verb *verb,
                  const char *command, const char *why);
/* Begins the record of what a user does with a web login, in the user's domain. Each command has its own share. */
void audit_login_begin(struct note *n, struct slice address, const char *command);
/* Adds a record that may be dropped. */
void audit_add_limited(const struct admin_host *host, struct note *n);

#endif
