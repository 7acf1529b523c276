/* What is left of a meeting: its occurrences that have not begun, or a single event that has not ended. On a scheduler. */
#ifndef NODE_SCHEDULING_FUTURE_H
#define NODE_SCHEDULING_FUTURE_H

#include "node/groupware/scheduling/internal.h"

/* The start of the first one that is not canceled. False: there is none. */
bool future_find(struct scheduler *s, const struct copy *c, int64_t *start_r);
/* Edits c->meeting so that only its past remains. NULL: it has no past. */
struct itip_meeting *future_remove(struct scheduler *s, const struct copy *c);

#endif
