/* What goes into the queue, as part of a packed merlion.Command. Everything is allocated in the arena. */
#ifndef NODE_MAILSTORE_COMMAND_COMMAND_QUEUE_H
#define NODE_MAILSTORE_COMMAND_COMMAND_QUEUE_H

#include "protocol/backend.h"
#include "store/command.pb-c.h"
#include "store/queue.h"

/* Of a WRITE_DELIVER with foreign recipients. The caller sets expires_ms. */
Merlion__Enqueue *command_enqueue_pack(struct arena *a, const struct write *w);
/* Removes the recipients' aliases, which formats before STORE_FORMAT_DURABLE do not have. */
void command_aliases_drop(Merlion__Enqueue *e);
/* Who delivers it at once. */
void command_lease_set(struct arena *a, Merlion__Enqueue *e, uint64_t node, uint64_t boot, int64_t until_ms);

#endif
