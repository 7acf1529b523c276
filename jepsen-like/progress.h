/* A liveness check: a thread delivers small and large messages in turn through one node, and measures how long it waits
 * for an acknowledgement. The calls belong to the main thread. */
#ifndef MERLION_JEPSEN_PROGRESS_H
#define MERLION_JEPSEN_PROGRESS_H

struct progress;

struct progress *progress_start(unsigned node);
/* Deliveries so far. */
unsigned progress_acknowledged(const struct progress *p);
/* The longest time without an acknowledgement so far. A message is repeated until it is acknowledged, so small ones
 * cannot hide that large ones fail. */
unsigned progress_gap_ms(const struct progress *p);
/* Waits for the current delivery, frees *p and sets it to NULL. *p may be NULL. */
void progress_stop(struct progress **p);

#endif
