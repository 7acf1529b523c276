/* Trace records are not replicated, so a node that is removed takes its own along. The other nodes record that it has left. On the
 * trace's thread. */
#ifndef NODE_TRACE_DEPARTURES_H
#define NODE_TRACE_DEPARTURES_H

#include "base/buf.h"
#include "node/core/trace/files.h"
#include "store/store.h"

/* Adds a NOTE_GAP with the name in NOTE_HOST to `files`, for each member that is in `members` and not in the view, or has another data
 * directory there. `members` is the state between calls: empty at first, and the caller's to close. */
void departures_note(struct buf *members, struct store_view *v, struct files *files, int64_t now_ms);

#endif
