/* One parser process, as maild sees it: starts it, runs a job in it and enforces the time limits. Nothing that it sends is
 * trusted. One thread at a time; every function may wait. */
#ifndef NODE_SANDBOX_PROCESS_H
#define NODE_SANDBOX_PROCESS_H

#include "node/core/sandbox/channel.h"
#include "node/core/sandbox/job.h"

#include <sys/types.h>
#include <time.h>

enum parser_fault {
    FAULT_NONE,
    FAULT_CRASH,
    FAULT_TIMEOUT,
    FAULT_MEMORY,
    FAULT_REPLY,  /* it broke the protocol, or its result is invalid */
    FAULT_KILLED, /* from outside, which says nothing about the job */
    PARSER_FAULTS
};

struct parser_process {
    const _Atomic bool *stopping; /* set by the owner, in a zeroed struct */
    const char *word;             /* likewise: the argument of the child. NULL: PARSER_WORD */
    pid_t pid;                    /* 0: not running */
    int status;                   /* of waitpid, once it has ended */

    /* Private. */
    struct channel channel;
    clockid_t cpu_clock;
    int64_t limit_ms, ticks, idle_ticks, next_tick_ms, first_cpu_ms, last_cpu_ms;
};

/* Returns 0, ERR_CANCELED, or ERR_UNAVAILABLE with the reason in e. */
int parser_process_start(struct parser_process *p, struct err_detail *e);
/* Returns 0 with a valid result, which replaces the content of `result`; a positive enum parser_fault or ERR_CANCELED, after which
 * the process has ended; or the error of the job's `read`. */
int parser_process_run(struct parser_process *p, struct parser_job *job, struct buf *result);
void parser_process_end(struct parser_process *p); /* also if it is not running */

#endif
