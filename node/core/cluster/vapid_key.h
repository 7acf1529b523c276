/* Identifies the cluster's VAPID key (RFC 9749), with which push subscriptions end. Any thread. */
#ifndef NODE_CLUSTER_VAPID_KEY_H
#define NODE_CLUSTER_VAPID_KEY_H

#include "replication/replication.h"

/* No secret. 0: this node has no key yet. */
static inline uint64_t vapid_key_id(struct replication *r)
{
    struct body_hash id;
    return replication_key_derive(r, "vapid key id", &id) ? get_le64(id.b) : 0;
}

#endif
