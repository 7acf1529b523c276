/* Audit records for what a user sets up through a mail protocol: scripts, the vacation reply, shares, identities and push
 * subscriptions. They are derived from the command, so they do not depend on the protocol. Any thread. */
#ifndef NODE_TRACE_USER_AUDIT_H
#define NODE_TRACE_USER_AUDIT_H

#include "node/core/runtime/services.h"
#include "protocol/backend.h"
#include "store/command.pb-c.h"

/* If the command is of such a kind, attaches its record, which is allocated in the arena. The store adds the outcome. */
void user_audit_attach(const struct services *s, const struct backend_client *client, struct arena *a,
                       Merlion__Command *command);
/* The same for g->shares, which changes this collection's share with a group. */
struct dav_collection;
struct group_edit;
void user_audit_group_attach(const struct services *s, const struct backend_client *client, const struct group_edit *g,
                             const struct dav_collection *c);

#endif
