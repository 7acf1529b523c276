/* Detects that an account reads the messages of a mailbox one after another, in either direction, and predicts the next ones.
 * It needs no session, so it also follows a client over several connections or HTTP requests. Any thread. */
#ifndef NODE_OBJECTSTORE_READ_AHEAD_H
#define NODE_OBJECTSTORE_READ_AHEAD_H

#include "protocol/read_hint.h"
#include "store/store.h"

struct read_ahead;
struct read_ahead *read_ahead_new(struct store *s);
void read_ahead_free(struct read_ahead **a);

/* Call it for each message that was not prefetched. Returns how many bodies to prefetch: none for an isolated read, and more each
 * time that the prediction was right. */
size_t read_ahead_predict(struct read_ahead *a, uint64_t account, uint64_t mailbox, uint32_t uid,
                          struct body_hash next_r[READ_HINT_MAX]);

#endif
