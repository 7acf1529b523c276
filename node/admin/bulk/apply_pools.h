/* Pools of sending addresses in the files of `mailctl apply`: the field "pool", and queue.sources in exports of 0.8.0. Any thread. */
#ifndef NODE_ADMIN_APPLY_POOLS_H
#define NODE_ADMIN_APPLY_POOLS_H

#include "node/admin/bulk/apply.h"
#include "node/core/settings/pools.h"

const char *apply_pool_read(const json_t *given, struct buf *out); /* attribute_field.value_read */
/* Before the items are planned. Turns a line for queue.sources into one for queue.pools and into fields of the senders' lines, and
 * checks that new assignments name pools that will exist. */
void apply_pools_prepare(struct apply *a, struct store_view *v);

#endif
