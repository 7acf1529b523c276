/* The marks that the automatic stop of a sender leaves (node/transport/outbound/queue/deliver/stop.h). From
 * STORE_FORMAT_SAFE_DEFAULTS on. Any thread. */
#ifndef STORE_SENDING_STOP_H
#define STORE_SENDING_STOP_H

#include "base/buf.h"
#include "store/attributes.h"

/* Of the account: the time of its last stop, in decimal milliseconds. */
#define STOPPED_ATTRIBUTE "sending.stopped"
/* Of the cluster, followed by the account's id in decimal: a stop that is under way, or that nobody has lifted yet. */
#define STOP_MARK_PREFIX "sending-stop/"

/* Stored as the version u8, claimed_ms u64, and the reason. */
struct stop_mark {
    uint64_t account;
    int64_t claimed_ms;  /* when a node began to carry it out; 0: it is complete */
    struct slice reason; /* one line */
};

void stop_mark_encode(const struct stop_mark *m, struct buf *out);
/* Of an attribute whose name has the prefix. The reason points into `value`. */
bool stop_mark_decode(struct slice name, struct slice value, struct stop_mark *m_r);

#endif
