/* The quarantine: copies that aliases must not forward, because the message is junk or has looped. From format 4 on, the legs of
 * an Enqueue whose destinations have QUARANTINE_PREFIX become an item of their own, without the prefix, with QUEUE_QUARANTINED,
 * and on hold. It is sent if it is released before it expires, and fails otherwise (node/transport/outbound/queue/quarantine.h).
 *
 * If the queue is beyond one of the limits below, the item is not held: it has expired when it enters. */
#ifndef STORE_QUARANTINE_H
#define STORE_QUARANTINE_H

#include "store/queue.h"

#define QUARANTINE_PREFIX "quarantine:"
#define QUARANTINE_QUEUE_BYTES_MAX (UINT64_C(4) << 30) /* of all items */

enum { STORE_FORMAT_QUARANTINE = 4, QUARANTINE_HELD_MAX = 10000 /* legs on hold, for whatever reason */ };

#endif
