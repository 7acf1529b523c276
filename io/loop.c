#include "io/loop.h"

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"

#include <pthread.h>
#include <signal.h>
#include <string.h>

static void wake(void *arg)
{
    struct loop *l = arg;
    wake_send(&l->wake);
}

static void woken(void *arg)
{
    struct loop *l = arg;
    task_queue_run(&l->queue);
    if (atomic_load_explicit(&l->stopping, memory_order_acquire))
        wake_unref(&l->wake);
}

int loop_init(struct loop *l, const char *name)
{
    memset(l, 0, sizeof *l);
    l->name = name;
    signal(SIGPIPE, SIG_IGN);
    int rc = uv_loop_init(&l->uv);
    if (rc < 0)
        return err_from_errno(-rc);
    rc = wake_init(&l->wake, &l->uv, woken, l);
    if (rc < 0) {
        uv_loop_close(&l->uv);
        return rc;
    }
    task_queue_init(&l->queue, wake, l);
    return 0;
}

void loop_run(struct loop *l)
{
    /* A task that was posted while the last handle closed may have made new handles: look once more. */
    do
        wake_run(&l->wake);
    while (task_queue_run(&l->queue) || uv_loop_alive(&l->uv));
}

static void thread_main(void *arg)
{
    struct loop *l = arg;
    char name[16];
    strncpy(name, l->name, sizeof name - 1);
    name[sizeof name - 1] = 0;
    pthread_setname_np(pthread_self(), name);
    loop_run(l);
}

int loop_start(struct loop *l)
{
    int rc = uv_thread_create(&l->thread, thread_main, l);
    if (rc < 0)
        return err_from_errno(-rc);
    l->threaded = true;
    return 0;
}

void loop_stop(struct loop *l)
{
    atomic_store_explicit(&l->stopping, true, memory_order_release);
    wake_send(&l->wake);
}

void loop_join(struct loop *l)
{
    if (l->threaded)
        uv_thread_join(&l->thread);
    l->threaded = false;
}

void loop_close(struct loop *l)
{
    wake_close(&l->wake);
    ENSURE(uv_loop_close(&l->uv) == 0);
}

void loop_timer_beat(uv_timer_t *t, uv_timer_cb cb, unsigned every_ms)
{
    int64_t now = (int64_t)uv_now(t->loop);
    uv_timer_start(t, cb, (uint64_t)(clock_beat_ms(now, every_ms) - now), 0);
}

void loop_timer_init(uv_loop_t *uv, uv_timer_t *t, void *data)
{
    uv_timer_init(uv, t);
    t->data = data;
}

void loop_free_data(uv_handle_t *h)
{
    mem_free(h->data);
}

void loop_free_handle(uv_handle_t *h)
{
    mem_free(h);
}
