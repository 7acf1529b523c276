/* Looking at the sessions of all workers from outside, and ending some of them. */
#ifndef NODE_LISTENER_VISIT_H
#define NODE_LISTENER_VISIT_H

#include "node/frontend/listener/listener.h"
#include "node/core/cluster/sessions.h"

struct session_visit {
    struct task task; /* set run: on home, when every worker was visited */
    struct task_queue *home;
    struct session_choice choice;
    const char *end; /* why they are ended, for their clients and the log; static. NULL: they are only looked at */
    /* results */
    unsigned n;      /* how many there are */
    struct buf rows; /* of the first SESSION_ROWS_MAX: session_row each; the caller's to close */
};
/* Any thread, while the workers run. */
void sessions_visit(struct workers *w, struct session_visit *v);
/* An account was barred: its sessions are ended. Any thread. */
void sessions_bar(struct workers *w, uint64_t account);

#endif
