/* The log's way to standard error. A daemon queues its lines for a thread, so that a reader that stalls blocks nothing else.
 * Other programs write them directly. Any thread. */
#ifndef BASE_LOG_OUTPUT_H
#define BASE_LOG_OUTPUT_H

#include "base/slice.h"

enum { LOG_QUEUE_BYTES = 2 << 20 };

/* Starts the thread, which runs until the process ends. Call it once, before other threads exist. */
void log_output_start(void);
/* Writes or queues one line, which ends in a newline. It is dropped if the queue is full; the last eighth of the queue is
 * reserved for important lines. Does not allocate. */
void log_output_write(struct slice line, bool important);
/* Waits until the queued lines are written; gives up after 1 s without progress, or 3 s in all. exit() calls it, but _exit(),
 * abort() and fatal signals do not. Async-signal-safe. */
void log_flush(void);

/* Lines that did not fit into the queue, or whose write failed. */
uint64_t log_dropped(void);
/* Lines were dropped, and the log itself could not report that yet. */
bool log_is_dropping(void);

#endif
