#include "io/wake.h"

#include "base/err.h"

#include <errno.h>
#include <sched.h>
#include <stdatomic.h>
#include <sys/eventfd.h>
#include <unistd.h>

static _Thread_local const struct wake *running;

static void polled(uv_poll_t *h, int status, int events)
{
    struct wake *w = h->data;
    eventfd_t n;
    (void)status, (void)events;
    (void)eventfd_read(w->fd, &n);
    w->woken(w->arg);
}

static void idled(uv_idle_t *h)
{
    struct wake *w = h->data;
    uv_idle_stop(h);
    w->woken(w->arg);
}

int wake_init(struct wake *w, uv_loop_t *loop, void (*woken)(void *arg), void *arg)
{
    int fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (fd < 0)
        return err_from_errno(errno);
    *w = (struct wake){.fd = fd, .poll.data = w, .idle.data = w, .woken = woken, .arg = arg};
    int rc = uv_poll_init(loop, &w->poll, fd);
    if (rc < 0) {
        close(fd);
        return err_from_errno(-rc);
    }
    ENSURE(uv_poll_start(&w->poll, UV_READABLE, polled) == 0);
    uv_idle_init(loop, &w->idle);
    return 0;
}

void wake_send(struct wake *w)
{
    if (running == w) {
        uv_idle_start(&w->idle, idled);
        return;
    }
    atomic_fetch_add(&w->senders, 1);
    (void)eventfd_write(w->fd, 1);
    atomic_fetch_sub(&w->senders, 1);
}

void wake_run(struct wake *w)
{
    const struct wake *outer = running;
    running = w;
    uv_run(w->poll.loop, UV_RUN_DEFAULT);
    running = outer;
}

void wake_unref(struct wake *w)
{
    uv_unref((uv_handle_t *)&w->poll);
}

void wake_close(struct wake *w)
{
    uv_close((uv_handle_t *)&w->poll, NULL);
    uv_close((uv_handle_t *)&w->idle, NULL);
    uv_run(w->poll.loop, UV_RUN_DEFAULT);
    int fd = atomic_exchange(&w->fd, -1);
    while (atomic_load(&w->senders) > 0) /* its task may have run, and ended the loop, before it has written */
        sched_yield();
    close(fd);
}
