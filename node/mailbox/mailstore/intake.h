/* What APPEND may bring. A body is on all disks before its command is judged, and stays there for an hour or two after it was
 * refused or deleted: no quota counts that, and CATENATE makes megabytes of a line. So a user saves twice the quota and
 * INTAKE_BESIDE at once, and as much again each hour, over all nodes. Any thread. */
#ifndef NODE_MAILSTORE_INTAKE_H
#define NODE_MAILSTORE_INTAKE_H

#include "node/core/runtime/services.h"

/* Counts so many octets that `account` saves in that mailbox. False: no more for now. */
bool intake_take(struct services *s, uint64_t account, uint64_t mailbox, uint64_t octets);

#endif
