/* The handler of fatal signals. It writes DIR/crash: a crash record (records.h) as one line of JSON, then the backtrace. One data
 * directory per process. */
#ifndef NODE_CRASH_HANDLER_H
#define NODE_CRASH_HANDLER_H

#include "base/crash.h"
#include "base/task.h"

#include <jansson.h>
#include <signal.h>

/* Main thread, before other threads start. */
void crash_handler_install(int directory, const char *node);
/* Called in the handler, on each thread that crashes. It may use backtrace(3). Main thread, before other threads start. */
void crash_hook_set(void (*hook)(const siginfo_t *info));
/* Whether this thread serves a request or message that can be blocked. Async-signal-safe. */
bool crash_has_subject(void);

/* The record in DIR/crash, or NULL. */
json_t *crash_file_read(void);
void crash_file_remove(void);
/* A record without a backtrace. Any thread. */
json_t *crash_record_new(const struct crash_context *c, const char *cause);

/* A client would repeat its request on the next node before this one has restarted. If a thread other than the main one crashes
 * in a request or message, the handler therefore posts `task` to `home`, and waits up to CRASH_FAREWELL_MS for
 * crash_farewell_end. home NULL: no longer. */
enum { CRASH_FAREWELL_MS = 500 };
void crash_farewell_set(struct task_queue *home, struct task *task);
/* For that task: the record, which is available even if the disk is full. */
json_t *crash_farewell_record(void);
void crash_farewell_end(void);

#endif
