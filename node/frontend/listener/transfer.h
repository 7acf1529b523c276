/* What a drain does about transfers: connections that have moved 16 KiB within the last 10 seconds. On the accepting loop. Both
 * functions amend the listeners_drain that is under way, and do nothing without one. */
#ifndef NODE_LISTENER_TRANSFER_H
#define NODE_LISTENER_TRANSFER_H

struct listeners;

/* Transfers outlast the drain's deadline, and are cut limit_ms from now. */
void listeners_drain_await_transfers(struct listeners *l, unsigned limit_ms);
/* The drain is done at its deadline, and leaves the transfers running. */
void listeners_drain_leave_transfers(struct listeners *l);

#endif
