/* `node drain` and `node undrain`, for this node or another member. Main thread. */
#ifndef NODE_ADMIN_DRAIN_H
#define NODE_ADMIN_DRAIN_H

#include "node/admin/admin.h"

/* The answerer of QUESTION_DRAIN. arg: the struct admin_host. */
void admin_drain_answer(void *arg, struct asked *asked);

#endif
