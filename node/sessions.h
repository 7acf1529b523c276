/* This node's sessions, for whoever asks all nodes for them: mailctl session list and kick. Main thread. */
#ifndef NODE_SESSIONS_H
#define NODE_SESSIONS_H

#include "node/frontend/listener/worker.h"
#include "node/core/cluster/questions.h"

/* From now on. */
void sessions_answer(struct workers *w, struct questions *q);

#endif
