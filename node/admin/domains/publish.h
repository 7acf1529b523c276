/* What `domain dns` and `domain check` ask of each node. Main thread. */
#ifndef NODE_ADMIN_PUBLISH_H
#define NODE_ADMIN_PUBLISH_H

#include "node/admin/admin.h"

/* Which certificates this node shows, for domain dns and check of any node (QUESTION_CHAINS). */
void admin_chains_answer(struct tls *t, const char *hostname, struct asked *a);

#endif
