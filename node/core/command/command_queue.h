/* What goes into the queue, as part of a packed merlion.Command. Everything is allocated in the arena. */
#ifndef NODE_MAILSTORE_COMMAND_COMMAND_QUEUE_H
#define NODE_MAILSTORE_COMMAND_COMMAND_QUEUE_H

#include "protocol/backend.h"
#include "store/command.pb-c.h"
#include "store/queue.h"

/* Of a WRITE_DELIVER with foreign recipients. The caller sets expires_ms. */
Merlion__Enqueue *command_enqueue_pack(struct arena *a, const struct write *w);
/* Deliver.waiting. named: how the sender named each account, or one entry for all. Without any, the
 * message is a notice. */
Merlion__Waiting *command_waiting_pack(struct arena *a, const struct write *w, const struct foreign_recipient *named,
                                       size_t n, int64_t expires_ms);
/* Who delivers it at once. */
void command_lease_set(struct arena *a, Merlion__Enqueue *e, uint64_t node, uint64_t boot, int64_t until_ms);

#endif
