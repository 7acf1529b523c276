/* Looks for leavers with something due (leaver_duty) on the leader, and runs `user leave` for each. Main loop. */
#ifndef NODE_ADMIN_LEAVER_TIMER_H
#define NODE_ADMIN_LEAVER_TIMER_H

#include "node/admin/common/scheduled.h"

extern const struct background_calls leavers_job;

#endif
