/* Secrets that the nodes of a cluster share, so that each recognises what another one made: passwords that were verified
 * (node/identity/auth/known.h), TLS tickets (node/frontend/tls/tls_ticket.h). Random, in memory only, told over the links between members.
 *
 * Whoever has none that is young enough makes one. Of several the oldest young one is used by all, so nodes that made
 * one each soon agree; the others hold too, as something may have been made with them. Any thread. Times are of the
 * steady clock. */
#ifndef NODE_CLUSTER_SECRETS_H
#define NODE_CLUSTER_SECRETS_H

#include "base/buf.h"

enum {
    SECRET_N = 32,
    SECRETS_MAX = 8,
    SECRET_USE_MS = 6 * 3600 * 1000,  /* for so long things are made with one */
    SECRET_HOLD_MS = 2 * 3600 * 1000, /* and for so long after that they hold */
};

struct secrets;
struct secret {
    uint8_t key[SECRET_N];
    int64_t made_ms;
};

struct secrets *secrets_new(void);
void secrets_free(struct secrets **s);
/* All that hold, first the one to make things with; it is made if need be. Returns how many. */
unsigned secrets_get(struct secrets *s, int64_t now_ms, struct secret out_r[SECRETS_MAX]);
/* All that hold, for another node: u8 number, then {u32 age in seconds, key} each. */
void secrets_write(struct secrets *s, int64_t now_ms, struct buf *out);
/* None that was made before that moment is used, or taken from another node, any more. */
void secrets_forget(struct secrets *s, int64_t before_ms);
/* Takes in what another node wrote. */
void secrets_read(struct secrets *s, int64_t now_ms, struct reader *in);

#endif
