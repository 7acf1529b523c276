/* mailctl user web-login and user logins, and how other commands end web logins. Main loop. */
#ifndef NODE_ADMIN_WEB_LOGINS_H
#define NODE_ADMIN_WEB_LOGINS_H

#include "node/admin/admin.h"

/* Ends all web logins of the user in that argument, if it names one other than the actor. Then `then`, or the call fails. After a read
 * barrier. */
void admin_web_logins_end(struct admin_call *c, const char *argument, admin_handler *then);
/* For commands that may lift a lock: the same for the user in the argument "address", if they may not log in now. */
void admin_web_logins_end_if_locked(struct admin_call *c, admin_handler *then);

#endif
