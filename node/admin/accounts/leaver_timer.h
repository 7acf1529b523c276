/* Looks for leavers with something due (leaver_duty) on the leader, and runs `user leave` for each. Main loop. */
#ifndef NODE_ADMIN_LEAVER_TIMER_H
#define NODE_ADMIN_LEAVER_TIMER_H

#include "node/admin/admin.h"

struct leaver_timer;
/* host must stay valid until the loop ends. */
struct leaver_timer *leaver_timer_start(const struct admin_host *host);
/* Before replication ends. NULL is allowed. */
void leaver_timer_stop(struct leaver_timer **t);

#endif
