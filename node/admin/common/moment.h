/* Times in the arguments of a call: an age, or a date, which is in the cluster's time zone unless it has an offset. Main loop. */
#ifndef NODE_ADMIN_MOMENT_H
#define NODE_ADMIN_MOMENT_H

#include "node/admin/admin.h"

/* The arguments since and until, where they are given. False: the call has failed. */
bool admin_times(struct admin_call *c, int64_t *since_ms, int64_t *until_ms);

/* One time argument, in the formats of admin_times; *ms_r is unchanged if it is not given. */
bool admin_time(struct admin_call *c, const char *name, int64_t *ms_r);

#endif
