/* Starts the coroutines for work between paired clusters, and owns their threads. Main loop. */
#include "node/pairing/internal.h"

struct job {
    struct frame frame;
    struct task start;
};

static bool is_stopping(const struct frame *f)
{
    return f->services->pairing->stopping;
}

static void job_free(struct frame *f, void *)
{
    mem_free(container_of(f, struct job, frame));
}

static void begin(struct task *t)
{
    frame_start(&container_of(t, struct job, start)->frame);
}

static struct job *job_new(struct services *s, frame_function *run, void *arg)
{
    struct job *job = mem_alloc(sizeof *job);
    *job = (struct job){.frame = {.services = s,
                                  .loop = s->pairing->loop,
                                  .run = run,
                                  .arg = arg,
                                  .end = job_free,
                                  .is_canceled = is_stopping,
                                  .sleepers = &s->pairing->sleepers,
                                  .barrier_ms = PAIR_TIMEOUT_MS},
                        .start.run = begin};
    return job;
}

void pair_job_start(struct services *s, frame_function *run, void *arg)
{
    frame_start(&job_new(s, run, arg)->frame);
}

bool pair_job_post(struct services *s, frame_function *run, void *arg)
{
    struct job *job = job_new(s, run, arg);
    bool is_posted = pairing_post(s->pairing, &job->start);
    if (!is_posted)
        mem_free(job);
    return is_posted;
}

int pair_job_work(struct frame *job, unsigned threads, void (*work)(void *arg), void *arg)
{
    struct pairing *p = job->services->pairing;
    if (!p->pool && !p->stopping)
        p->pool = compute_new(FRAME_THREADS_MAX); /* they mostly wait for the disk or the bucket */
    return frame_work(job, p->pool, threads, work, arg);
}

struct reading {
    struct store *store;
    int (*read)(void *arg, struct store_view *v);
    void *arg;
    int status;
};

static void reading_run(void *arg)
{
    struct reading *r = arg;
    AUTO_VIEW v = nullptr;
    r->status = store_view_open(r->store, &v);
    if (r->status == 0)
        r->status = r->read(r->arg, v);
}

int pair_job_read(struct frame *job, int (*read)(void *arg, struct store_view *v), void *arg)
{
    struct reading r = {job->services->store, read, arg, 0};
    const int rc = pair_job_work(job, 1, reading_run, &r);
    return rc ? rc : r.status;
}

void pairing_work_stop(struct pairing *p)
{
    compute_free(&p->pool);
}
