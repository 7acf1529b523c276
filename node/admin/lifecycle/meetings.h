/* The meetings in `user leave`. The record's "todo" has the order as "meetings": the successor's USER, or {} to cancel them. Main loop. */
#ifndef NODE_ADMIN_LIFECYCLE_MEETINGS_H
#define NODE_ADMIN_LIFECYCLE_MEETINGS_H

#include "node/admin/lifecycle/parts.h"
#include "node/groupware/scheduling/leavers.h"

/* Checks the arguments, and writes the order into the record. */
int meetings_order_take(struct admin_call *c, struct lifecycle *l, struct err_detail *e);
/* A step (node/admin/steps.h), to be repeated until it fails or m->is_complete. `m` begins as zero. */
int meetings_order_step(struct lifecycle *l, struct leaver_meetings *m, struct err_detail *e);

#endif
