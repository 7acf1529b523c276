/* maild's side of the calendar processes. A call is a job of a private compute pool, whose threads wait for one process each. */
#include "node/groupware/calendar/calendar.h"

#include "node/groupware/calendar/child.h"
#include "node/groupware/calendar/request.h"
#include "node/core/runtime/compute.h"
#include "node/core/runtime/frame.h"
#include "node/core/sandbox/parsers.h"
#include "node/core/sandbox/process.h"

#include <pthread.h>
#include <semaphore.h>

enum {
    PROCESSES = 2, /* an account never has more than one */
    JOB_ITEMS = 512,
    JOB_BYTES = 128 * 1024,
    CALL_CPU_US = 10 * 1000 * 1000, /* after these two, the other items of a call are incomplete */
    CALL_BYTES = 64 * 1024 * 1024,  /* by which the answers exceed the items */
};

struct calendar_service {
    struct parsers *parsers;
    struct parser_process processes[PROCESSES];
    _Atomic bool is_taken[PROCESSES], is_stopping;
    pthread_mutex_t lock;
    struct compute *pool; /* under the lock; NULL once stopped */
};

struct call {
    struct compute_job job;
    const struct calendar_caller *caller;
    struct calendar_request request;
    struct calendar_item *items;
    size_t n, done;
    size_t suspects_end; /* the items before this one were in a job that failed, and now run alone */
    int64_t cpu_us, bytes;
    int rc;
};

/* ---- on the pool's threads ---- */

static bool instances_take(struct arena *a, struct slice answer, struct calendar_item *item)
{
    struct reader in = {.in = answer};
    item->instance_n = answer.n / CALENDAR_INSTANCE_BYTES;
    item->instances = arena_alloc(a, item->instance_n * sizeof *item->instances);
    for (size_t i = 0; i < item->instance_n; i++)
        item->instances[i] = calendar_instance_read(&in);
    return !in.failed;
}

static bool answer_take(struct call *c, struct reader *in)
{
    struct calendar_item item = c->items[c->done];
    item.is_incomplete = read_u8(in);
    struct slice answer = read_bytes(in, CALENDAR_ANSWER_MAX);
    if (c->request.operation == CALENDAR_OP_INSTANCES)
        in->failed |= !instances_take(c->caller->arena, answer, &item);
    else if (c->request.operation == CALENDAR_OP_FILTER)
        item.matches = item.is_incomplete || (answer.n > 0 && answer.p[0]);
    else if (!item.is_incomplete)
        item.output = arena_copy(c->caller->arena, answer);
    c->bytes += (int64_t)answer.n - (int64_t)item.text.n;
    if (!in->failed)
        c->items[c->done++] = item;
    return !in->failed;
}

static int64_t cpu_us_of(const struct parser_process *process)
{
    struct timespec t = {0};
    if (process->pid)
        clock_gettime(process->cpu_clock, &t);
    return t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

/* Returns as parsers_run_in. */
static int job_run(struct call *c, struct parser_process *process, struct slice arguments, size_t end)
{
    struct parser_job job = {.kind = PARSE_CALENDAR, .arguments = arguments, .account = c->caller->account};
    AUTO_BUF result = {};
    int64_t before_us = cpu_us_of(process);
    int rc = parsers_run_in(c->caller->service->parsers, process, &job, c->done >= c->suspects_end, &result);
    c->cpu_us += rc ? CALL_CPU_US / 8 : cpu_us_of(process) - before_us;
    for (struct reader in = {.in = buf_slice(&result)}; rc == 0;) {
        if (!answer_take(c, &in)) {
            parser_process_end(process);
            rc = FAULT_REPLY;
        }
        if (c->done == end || in.in.n == 0)
            break;
    }
    return rc;
}

/* Returns the end of the job's items. */
static size_t job_write(const struct call *c, struct buf *out)
{
    size_t end = c->done, most = c->done < c->suspects_end ? 1 : JOB_ITEMS;
    calendar_request_write(&c->request, out);
    for (size_t start = buf_len(out); end < c->n && end - c->done < most && buf_len(out) - start < JOB_BYTES; end++)
        buf_put_bytes(out, c->items[end].text);
    return end;
}

static void turn_run(struct compute_job *job)
{
    struct call *c = container_of(job, struct call, job);
    struct calendar_service *service = c->caller->service;
    struct buf arguments = {0};
    size_t end = job_write(c, &arguments), slot = 0;
    while (atomic_exchange(&service->is_taken[slot], true)) /* there are as many as threads */
        slot = (slot + 1) % PROCESSES;
    int rc = job_run(c, &service->processes[slot], buf_slice(&arguments), end);
    atomic_store(&service->is_taken[slot], false);
    buf_close(&arguments);
    if (rc > 0 && c->done >= c->suspects_end)
        c->suspects_end = end;
    else if (rc < 0 || rc == FAULT_KILLED)
        c->rc = ERR_UNAVAILABLE;
    else if (rc > 0)
        c->done++;
    job->more = c->rc == 0 && c->done < c->n && c->cpu_us < CALL_CPU_US && c->bytes < CALL_BYTES;
}

/* ---- on the caller's thread ---- */

static void caller_resume(struct task *t)
{
    frame_wake(container_of(t, struct call, job.task)->caller->frame);
}

static bool submit(struct call *c, struct task_queue *home)
{
    struct calendar_service *service = c->caller->service;
    c->job = (struct compute_job){.task.run = caller_resume,
                                  .home = home,
                                  .work = turn_run,
                                  .account = c->caller->account,
                                  .gone = &service->is_stopping};
    pthread_mutex_lock(&service->lock);
    bool is_running = service->pool != NULL;
    if (is_running)
        compute_submit(service->pool, &c->job);
    pthread_mutex_unlock(&service->lock);
    if (!is_running)
        c->rc = ERR_UNAVAILABLE;
    return is_running;
}

static void thread_wake(void *semaphore)
{
    sem_post(semaphore);
}

static void blocking_run(struct call *c)
{
    struct task_queue home;
    sem_t finished;
    sem_init(&finished, 0, 0);
    task_queue_init(&home, thread_wake, &finished);
    if (submit(c, &home))
        while (sem_wait(&finished))
            continue;
    sem_destroy(&finished);
}

static int call_run(const struct calendar_caller *caller, struct calendar_request request, struct calendar_item *items,
                    size_t n)
{
    struct call c = {.caller = caller, .request = request, .items = items, .n = n};
    if (request.operation != CALENDAR_OP_ANALYZE)
        c.request.zone = caller->zone;
    for (size_t i = 0; i < n; i++)
        items[i] =
            (struct calendar_item){items[i].text, .is_incomplete = true, .matches = true, .output = items[i].text};
    if (n > 0 && !caller->frame)
        blocking_run(&c);
    else if (n > 0 && submit(&c, frame_home(caller->frame)))
        (void)frame_wait(caller->frame);
    return c.job.dropped ? ERR_UNAVAILABLE : c.rc;
}

int calendar_analyze(const struct calendar_caller *caller, struct slice data, unsigned flags,
                     struct calendar_analysis *analysis_r)
{
    struct calendar_item item = {.text = data};
    *analysis_r = (struct calendar_analysis){.span = {ICAL_TIME_MIN, ICAL_TIME_MAX}};
    if (ical_validate(caller->arena, data, flags, &analysis_r->object) != ICAL_VALID || (flags & ICAL_EXPECT_CARD))
        return 0;
    int rc = call_run(caller, (struct calendar_request){.operation = CALENDAR_OP_ANALYZE}, &item, 1);
    struct reader in = {.in = item.output, .failed = item.is_incomplete};
    analysis_r->span = calendar_range_read(&in);
    analysis_r->is_recurring = read_u8(&in);
    analysis_r->summary = in.in.n < data.n ? in.in : data;
    if (in.failed)
        analysis_r->object = (struct ical_object){
            ICAL_TOO_MANY_INSTANCES,
            .reason = "The item has over 100,000 instances in a year, or a rule that cannot be expanded"};
    return rc;
}

int calendar_filter(const struct calendar_caller *caller, const struct ical_filter *filter, struct calendar_item *items,
                    size_t n)
{
    return call_run(caller, (struct calendar_request){CALENDAR_OP_FILTER, .filter = filter}, items, n);
}

int calendar_instances(const struct calendar_caller *caller, struct ical_range range, struct calendar_item *items,
                       size_t n)
{
    return call_run(caller, (struct calendar_request){CALENDAR_OP_INSTANCES, .range = range}, items, n);
}

int calendar_rewrite(const struct calendar_caller *caller, enum calendar_rewrite how, struct ical_range range,
                     struct calendar_item *items, size_t n)
{
    return call_run(caller, (struct calendar_request){CALENDAR_OP_REWRITE, how, .range = range}, items, n);
}

/* ---- the service ---- */

struct calendar_service *calendar_service_new(struct parsers *parsers)
{
    struct calendar_service *service = mem_zalloc(sizeof *service);
    service->parsers = parsers;
    for (size_t i = 0; i < PROCESSES; i++)
        service->processes[i] = (struct parser_process){.stopping = &service->is_stopping, .word = CALENDAR_WORD};
    pthread_mutex_init(&service->lock, NULL);
    service->pool = compute_new(PROCESSES);
    return service;
}

void calendar_service_stop(struct calendar_service *service)
{
    atomic_store(&service->is_stopping, true);
    pthread_mutex_lock(&service->lock);
    compute_free(&service->pool);
    pthread_mutex_unlock(&service->lock);
}

void calendar_service_free(struct calendar_service **service)
{
    if (!*service)
        return;
    calendar_service_stop(*service);
    for (size_t i = 0; i < PROCESSES; i++)
        parser_process_end(&(*service)->processes[i]);
    pthread_mutex_destroy(&(*service)->lock);
    mem_free(PTR_TAKE(*service));
}
