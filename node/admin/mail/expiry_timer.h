/* The background job that runs the operation `expire run` on the leader. Main loop. */
#ifndef NODE_ADMIN_EXPIRY_TIMER_H
#define NODE_ADMIN_EXPIRY_TIMER_H

#include "node/admin/common/scheduled.h"

extern const struct background_calls expiry_job;

#endif
