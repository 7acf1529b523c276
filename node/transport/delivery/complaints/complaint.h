/* Recognizes a spam complaint in inbound mail, and counts it against the sender of the message that it is about. The complaint itself is
 * delivered like other mail. On the worker's loop. */
#ifndef NODE_DELIVERY_COMPLAINTS_COMPLAINT_H
#define NODE_DELIVERY_COMPLAINTS_COMPLAINT_H

#include "node/core/runtime/worker_backend.h"
#include "node/core/settings/settings.h"
#include "node/transport/delivery/body_in.h"

[[nodiscard]] setting_validator complaint_reporters_check;

/* Calls `done` once, at once for ordinary mail. The arguments must be valid until then. */
void complaint_search(struct worker_backend *worker, const struct write *w, const struct body_ending *message,
                      void (*done)(void *arg), void *arg);

#endif
