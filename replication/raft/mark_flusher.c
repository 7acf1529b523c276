#include "replication/raft/mark_flusher.h"

static void flushed(struct task *t)
{
    struct mark_flusher *f = container_of(t, struct mark_flusher, task);
    f->busy = false;
    if (f->started)
        f->done(f);
}

static void flush(struct task *t)
{
    struct mark_flusher *f = container_of(t, struct mark_flusher, task);
    io_timer_begin(&f->timer);
    f->status = mark_flush(f->mark);
    io_timer_end(&f->timer);
    t->run = flushed;
    task_post(f->home, t);
}

int mark_flusher_request(struct mark_flusher *f)
{
    int rc = f->started ? 0 : worker_thread_start(&f->thread, "watermark");
    if (rc != 0 || f->busy)
        return rc;
    f->started = f->busy = true;
    f->sequence = f->mark->sequence;
    f->task.run = flush;
    worker_thread_post(&f->thread, &f->task);
    return 0;
}

void mark_flusher_stop(struct mark_flusher *f)
{
    worker_thread_stop(&f->thread);
    f->started = false;
}
