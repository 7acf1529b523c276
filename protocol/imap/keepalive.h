/* Keepalive for IDLE: load balancers and mobile networks drop a connection after a few minutes of silence. On the session's thread. */
#ifndef PROTOCOL_IMAP_KEEPALIVE_H
#define PROTOCOL_IMAP_KEEPALIVE_H

#include "protocol/session.h"

enum {
    IMAP_KEEPALIVE_MS = 120000,
    IMAP_KEEPALIVE_QUIET_MS = 30000, /* a session that has sent something more recently skips its turn */
};

/* Call it about once a second for an IMAP session. In IDLE it sends an untagged OK at times that depend only on the user and the
 * wall clock, so that a device is woken once for all its connections, on all nodes. *round is the session's state, 0 at first.
 * quiet_ms: since the last output. */
void imap_keepalive_tick(struct session *s, int64_t *round, int64_t quiet_ms);

#endif
