/* What must be gone before a domain or a domain alias is removed, besides what the store checks itself. */
#ifndef NODE_ADMIN_DOMAINS_DOMAIN_REMOVAL_H
#define NODE_ADMIN_DOMAINS_DOMAIN_REMOVAL_H

#include "node/admin/admin.h"

/* Main loop, after a read barrier. False: the call has failed. */
bool domain_removal_allowed(struct admin_call *c, const char *name);
/* A step (node/admin/steps.h) after the removal: waits for the sweep (store/removal.h). If that takes long, `result` gets a note. */
void domain_removal_wait(struct admin_call *c, const char *name, json_t *result);

#endif
