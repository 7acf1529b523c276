/* The part of a delivery's command that lets the copies for full accounts wait (store/waiting.h). On the session's worker. */
#ifndef NODE_DELIVERY_WAITING_H
#define NODE_DELIVERY_WAITING_H

#include "node/core/command/command_queue.h"
#include "node/core/runtime/services.h"

/* For the accounts of one part of w (parts.h), in the arena. NULL if it has none. */
Merlion__Waiting *waiting_pack(struct services *s, struct arena *a, const struct write *w, const struct write *part,
                               int64_t lifetime_ms);

#endif
