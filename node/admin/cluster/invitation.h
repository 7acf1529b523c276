/* The result of `node add` and `node replace`: the join token, and what to do with it. Main thread. */
#ifndef NODE_ADMIN_CLUSTER_INVITATION_H
#define NODE_ADMIN_CLUSTER_INVITATION_H

#include "node/admin/admin.h"

/* Adds "token", "command" and "notes" to `data`, for a completed MEMBER_INVITE. */
void invitation_describe(struct admin_call *c, const struct member_request *m, json_t *data);

#endif
