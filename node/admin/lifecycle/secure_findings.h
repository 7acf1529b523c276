/* Stores the settings that `user secure` has found with the account, so that they outlive an interrupted run or a lost answer.
 * Main loop. */
#ifndef NODE_ADMIN_LIFECYCLE_SECURE_FINDINGS_H
#define NODE_ADMIN_LIFECYCLE_SECURE_FINDINGS_H

#include "node/admin/lifecycle/parts.h"

/* Sets the result's member "found_earlier". It is empty if the user can log in, since that is a new incident. */
void secure_findings_load(struct lifecycle *l);
/* A command that stores the findings in the result, as far as they fit into an attribute. NULL: there is nothing new. */
Merlion__Command *secure_findings_save(struct lifecycle *l);

#endif
