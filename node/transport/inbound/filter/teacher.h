/* The filter learns from what users move into Junk and out of it: one message at a time, read from the bodies here piece by piece.
 *
 *   judged (applier) ──► lessons ──► the body's pieces (compute pool) ──► rspamd's controller
 *                          ▲                                                   │
 *                          └────── again, a second later, and while it ◄───────┘
 *                                  is silent not at all
 *
 * On a loop of somebody else's; all but the marked calls are on that thread. */
#ifndef NODE_INBOUND_FILTER_TEACHER_H
#define NODE_INBOUND_FILTER_TEACHER_H

#include "io/loop.h"
#include "node/core/runtime/metrics.h"
#include "node/core/runtime/services.h"

struct teacher;
/* controller: "127.0.0.1:11334". */
struct teacher *teacher_new(struct services *s, struct loop *loop, const char *controller, struct metrics *m);
/* A user says what a message is. Any thread, at once. */
void teacher_judged(struct teacher *t, uint64_t account, const struct body_hash *hash, bool junk);
bool teacher_is_silent(const struct teacher *t); /* any thread */
/* Nothing more begins; the compute pool finishes the piece that it has. */
void teacher_cut(struct teacher *t);
void teacher_free(struct teacher **t); /* after that. The memory goes when the loop has turned */

#endif
