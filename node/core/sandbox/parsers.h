/* The pool of parser processes, in which background work parses untrusted data (docs/internals/parser-process.md). A process is
 * started when a job finds none idle, and is then kept. Any thread. */
#ifndef NODE_SANDBOX_PARSERS_H
#define NODE_SANDBOX_PARSERS_H

#include "base/err.h"
#include "node/core/background/job.h"
#include "node/core/runtime/metrics.h"
#include "node/core/sandbox/job.h"

enum {
    PARSER_REFUSED = ERR_DENIED, /* the message is blocked, or makes the parser fail: do not try again */
    PARSER_DOWN = ERR_CLOSED,    /* no process can be started now; the message is not at fault */
    PARSER_KILLED = ERR_TIMEOUT, /* the attempts were inconclusive: another may succeed */
};

struct parsers;
/* The program's main must call parser_child_main (child.h). */
struct parsers *parsers_new(struct metrics *m);
extern const struct background_calls parser_probe_job; /* its state is the pool */
/* From now on, jobs that take over a second end with ERR_CANCELED. Waits for those of parsers_submit, which takes no more. */
void parsers_stop(struct parsers *p);
void parsers_free(struct parsers **p); /* no job may be running; NULL is fine */

/* Waits for the job, so not on an event loop. Returns 0, and replaces the content of `result`; one of the codes above;
 * ERR_CANCELED; or the error of the job's `read`. Failures of the process are logged and counted here. */
int parsers_run(struct parsers *p, struct parser_job *job, struct buf *result);
/* For event loops: as compute_submit, on threads whose work may call parsers_run. */
struct compute_job;
void parsers_submit(struct parsers *p, struct compute_job *job);
/* One attempt in a process of the caller, which is started if need be. A failure is logged and counted, but blocks no message.
 * Returns as parser_process_run (process.h), or PARSER_DOWN. */
struct parser_process;
int parsers_run_in(struct parsers *p, struct parser_process *process, struct parser_job *job, bool will_retry,
                   struct buf *result);
/* Did the last attempt to start a process fail? Then e, unless NULL, has the reason. It is repeated every few seconds. */
bool parsers_are_down(struct parsers *p, struct err_detail *e);

#endif
