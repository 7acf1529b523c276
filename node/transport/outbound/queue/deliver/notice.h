/* Notices of delivery status (RFC 3461, 3464): written, put where its body can be found by all, and part of the
 * outcome's command, so that there is one or none.
 *
 *   notice_new ─► notice_write (dsn_write, body put; small ones ride along) ─► done ─► notice_pack ─► (committed) keep
 *
 * To the sender or to a postmaster (notice_route.h). The queue's thread. */
#ifndef NODE_OUTBOUND_QUEUE_DELIVER_NOTICE_H
#define NODE_OUTBOUND_QUEUE_DELIVER_NOTICE_H

#include "node/transport/outbound/queue/deliver/attempt.h"
#include "store/command.pb-c.h"

struct notice;

/* Of what the attempt came to; kinds: verdict.notices. The attempt outlives it. NULL, logged: nobody can be told.
 * original: the message that it is about, until notice_write is done; NULL: a notice without it is better than none. */
struct notice *notice_new(struct attempt *a, const int *kinds, const struct bytes *original, int64_t now_ms);
void notice_free(struct notice **n); /* not between notice_write and done; NULL is fine */
void notice_write(struct notice *n, void (*done)(void *arg), void *arg);
/* Adds it to the outcome, which then refers to it; or does nothing when its body has no majority. */
void notice_pack(struct notice *n, Merlion__QueueLegOutcome *o);
/* The outcome came later than the notice's body was kept for it: put once more, then `done` again. False: that is not so.
 */
bool notice_renew(struct notice *n);
/* The outcome is committed, and these vote by now (propose.voters): a body that was counted by others is put again. The
 * notice is gone from the caller then. NULL is fine. */
void notice_keep(struct notice **n, uint64_t voters);

#endif
