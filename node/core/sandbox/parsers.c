#include "node/core/sandbox/parsers.h"

#include "base/auto.h"
#include "base/log.h"
#include "node/core/crash/blocks.h"
#include "node/core/runtime/compute.h"
#include "node/core/sandbox/kinds.h"
#include "node/core/sandbox/process.h"

#include <stdio.h>
#include <sys/wait.h>

enum { PROCESSES_MAX = 4, THREADS = 2, ATTEMPTS = 3, REFUSALS_MAX = 1024 };

static const char *const fault_names[PARSER_FAULTS] = {[FAULT_CRASH] = "crash",
                                                       [FAULT_TIMEOUT] = "timeout",
                                                       [FAULT_MEMORY] = "memory",
                                                       [FAULT_REPLY] = "invalid-reply",
                                                       [FAULT_KILLED] = "killed"};

struct refusal {
    struct body_hash hash;
    enum parser_kind kind;
};

struct parsers {
    struct counter *jobs, *restarts, *failures[PARSER_FAULTS];
    _Atomic bool stopping, has_started;
    struct parser_process processes[PROCESSES_MAX];
    struct compute *threads; /* they block, which those of the node's pool must not */

    pthread_mutex_t lock; /* all below */
    pthread_cond_t released;
    struct parser_process *idle[PROCESSES_MAX]; /* a stack, so that a running process is reused first */
    unsigned idle_n;
    struct err_detail start_error;         /* empty: none */
    struct refusal refusals[REFUSALS_MAX]; /* a ring of the jobs that failed repeatably without being blocked */
    uint64_t refusal_n;
};

/* ---- processes ---- */

bool parsers_are_down(struct parsers *p, struct err_detail *e)
{
    AUTO_LOCK(&p->lock);
    bool down = p->start_error.text[0] != 0;
    if (e)
        *e = p->start_error;
    return down;
}

static int process_start(struct parsers *p, struct parser_process *process)
{
    struct err_detail e = {{0}};
    int rc = parser_process_start(process, &e);
    if (rc == ERR_CANCELED)
        return rc;
    pthread_mutex_lock(&p->lock);
    bool changed = strcmp(e.text, p->start_error.text) != 0;
    p->start_error = e;
    pthread_mutex_unlock(&p->lock);
    atomic_store(&p->has_started, rc == 0);
    if (changed && rc)
        log_event(LOG_ERROR, "cannot start the parser process", LOG_S("why", e.text));
    else if (changed)
        log_event(LOG_INFO, "the parser process is available again");
    return rc ? PARSER_DOWN : 0;
}

/* Finds a fault of the machine before the first job does, and notices its repair without one. */
static int probe(struct background_job *job)
{
    struct parsers *p = job->state;
    struct parser_process process = {.stopping = &p->stopping};
    if (!atomic_load(&p->has_started) && process_start(p, &process) == 0)
        parser_process_end(&process);
    return parsers_are_down(p, &job->error) ? ERR_UNAVAILABLE : 0;
}

const struct background_calls parser_probe_job = {.run = probe};

static struct parser_process *process_take(struct parsers *p)
{
    AUTO_LOCK(&p->lock);
    while (p->idle_n == 0)
        pthread_cond_wait(&p->released, &p->lock);
    return p->idle[--p->idle_n];
}

static void process_release(struct parsers *p, struct parser_process *process)
{
    AUTO_LOCK(&p->lock);
    p->idle[p->idle_n++] = process;
    pthread_cond_signal(&p->released);
}

/* ---- failures ---- */

static bool is_refused(struct parsers *p, const struct parser_job *job)
{
    bool found = crash_blocks_message(&job->hash);
    AUTO_LOCK(&p->lock);
    for (size_t i = 0; !found && i < p->refusal_n && i < REFUSALS_MAX; i++)
        found = p->refusals[i].kind == job->kind && body_hash_eq(&p->refusals[i].hash, &job->hash);
    return found;
}

/* A blocked message stays out of the ring, so that lifting the block is enough. */
static void refuse(struct parsers *p, const struct parser_job *job, enum parser_fault fault)
{
    if (fault != FAULT_REPLY)
        crash_report_message(&job->hash, job->account, parser_kinds[job->kind].name);
    if (crash_blocks_message(&job->hash))
        return;
    AUTO_LOCK(&p->lock);
    p->refusals[p->refusal_n++ % REFUSALS_MAX] = (struct refusal){job->hash, job->kind};
}

static void failure_record(struct parsers *p, const struct parser_job *job, enum parser_fault fault, int status,
                           bool will_retry)
{
    char hash[2 * BODY_HASH_SIZE + 1];
    hex_encode(slice_make(job->hash.b, BODY_HASH_SIZE), hash);
    log_event(LOG_WARN, "parser process failed", LOG_S("job", parser_kinds[job->kind].name),
              LOG_S("reason", fault_names[fault]), LOG_I("signal", WIFSIGNALED(status) ? WTERMSIG(status) : 0),
              LOG_S("body", hash), LOG_U("account", job->account), LOG_U("mailbox", job->mailbox),
              LOG_U("uid", job->uid), LOG_S("retry", will_retry ? "yes" : "no"));
    counter_add(p->restarts, 1);
    counter_add(p->failures[fault], !will_retry);
}

/* An earlier job may have corrupted the process. So the message is blamed only if a new process fails in the same way. */
static int attempts_run(struct parsers *p, struct parser_process *process, struct parser_job *job, struct buf *result)
{
    for (int attempt = 1, previous = FAULT_NONE; attempt <= ATTEMPTS; attempt++) {
        int rc = 0;
        if (!process->pid)
            rc = parsers_are_down(p, NULL) ? PARSER_DOWN : process_start(p, process);
        if (rc == 0)
            rc = parser_process_run(process, job, result);
        if (rc <= 0)
            return rc;
        bool repeatable = rc == previous && rc != FAULT_KILLED;
        if (repeatable)
            refuse(p, job, (enum parser_fault)rc);
        failure_record(p, job, (enum parser_fault)rc, process->status, !repeatable && attempt < ATTEMPTS);
        if (repeatable)
            return PARSER_REFUSED;
        previous = rc;
    }
    return PARSER_KILLED;
}

int parsers_run(struct parsers *p, struct parser_job *job, struct buf *result)
{
    struct parser_process *process = process_take(p);
    int rc = is_refused(p, job) ? PARSER_REFUSED : attempts_run(p, process, job, result);
    process_release(p, process);
    counter_add(p->jobs, rc == 0);
    return rc;
}

void parsers_submit(struct parsers *p, struct compute_job *job)
{
    compute_submit(p->threads, job);
}

int parsers_run_in(struct parsers *p, struct parser_process *process, struct parser_job *job, bool will_retry,
                   struct buf *result)
{
    struct err_detail e;
    if (!process->pid && parsers_are_down(p, NULL))
        return PARSER_DOWN;
    int rc = process->pid ? 0 : parser_process_start(process, &e);
    if (rc == ERR_UNAVAILABLE) {
        log_event(LOG_ERROR, "cannot start the parser process", LOG_S("why", e.text));
        atomic_store(&p->has_started, false); /* the probe reports the fault if it lasts */
    }
    rc = rc ? PARSER_DOWN : parser_process_run(process, job, result);
    if (rc > 0)
        failure_record(p, job, (enum parser_fault)rc, process->status, will_retry);
    counter_add(p->jobs, rc == 0);
    return rc;
}

/* ---- the pool ---- */

static double down_read(void *arg)
{
    return parsers_are_down(arg, NULL);
}

static void metrics_register(struct parsers *p, struct metrics *m)
{
    p->jobs = metrics_counter(m, "merlion_parser_jobs_total", "Jobs that the parser processes completed", NULL);
    p->restarts = metrics_counter(m, "merlion_parser_restarts_total",
                                  "Parser processes that crashed, exceeded a limit or were killed", NULL);
    for (int fault = FAULT_CRASH; fault < PARSER_FAULTS; fault++) {
        char label[40];
        snprintf(label, sizeof label, "reason=\"%s\"", fault_names[fault]);
        p->failures[fault] =
            metrics_counter(m, "merlion_parser_failures_total",
                            "Jobs that were given up after repeated failures of a parser process", label);
    }
    metrics_gauge(m, "merlion_parser_unavailable", "1 if the node cannot start a parser process", NULL, down_read, p);
}

struct parsers *parsers_new(struct metrics *m)
{
    struct parsers *p = mem_zalloc(sizeof *p);
    pthread_mutex_init(&p->lock, NULL);
    pthread_cond_init(&p->released, NULL);
    for (size_t i = 0; i < PROCESSES_MAX; i++) {
        p->processes[i].stopping = &p->stopping;
        process_release(p, &p->processes[i]);
    }
    p->threads = compute_new(THREADS);
    metrics_register(p, m);
    return p;
}

void parsers_stop(struct parsers *p)
{
    atomic_store(&p->stopping, true);
    compute_free(&p->threads);
}

void parsers_free(struct parsers **pp)
{
    struct parsers *p = PTR_TAKE(*pp);
    if (!p)
        return;
    parsers_stop(p);
    for (size_t i = 0; i < PROCESSES_MAX; i++)
        parser_process_end(&p->processes[i]);
    pthread_mutex_destroy(&p->lock);
    pthread_cond_destroy(&p->released);
    mem_free(p);
}
