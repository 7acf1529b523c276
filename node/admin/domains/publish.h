/* What `domain dns` and `domain check` ask of each node. Main thread. */
#ifndef NODE_ADMIN_PUBLISH_H
#define NODE_ADMIN_PUBLISH_H

#include "node/admin/admin.h"
#include "node/transport/domain/records.h"

/* Which certificates this node shows, for domain dns and check of any node (QUESTION_CHAINS). */
void admin_chains_answer(struct tls *t, const char *hostname, struct asked *a);
/* A node's answer to that question, without `node`; empty if it gave none. Valid as long as q. */
struct domain_shown admin_chains_read(const struct question *q, uint64_t node);

#endif
