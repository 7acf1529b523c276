/* A socket pair whose far end travels to a worker by way of the main loop, which knows whether workers still run. */
#include "node/pairing/loopback.h"

#include "node/pairing/internal.h"
#include "node/core/runtime/worker_backend.h"

#include <sys/socket.h>
#include <unistd.h>

struct far_end {
    struct task task;
    struct pairing *pairing;
    const struct registration *registered;
    unsigned worker;
    int fd;
};

static const struct stream_events unset = {.read = pair_read_nothing};

static void serve(struct task *t)
{
    struct far_end *f = container_of(t, struct far_end, task);
    struct loop *loop = f->pairing->services->workers[f->worker]->loop;
    struct stream *stream = stream_adopt(&loop->uv, f->fd, SLICE_LITERAL(""), &unset, NULL);
    if (stream)
        f->registered->service(f->registered->arg, f->worker, PAIR_SELF, stream);
    mem_free(f);
}

static void hang_up(struct far_end *f)
{
    close(f->fd);
    mem_free(f);
}

static void pass_on(struct task *t)
{
    struct far_end *f = container_of(t, struct far_end, task);
    f->task.run = serve;
    if (f->pairing->stopping)
        hang_up(f);
    else
        task_post(home_of(f->pairing->services->workers[f->worker]), &f->task);
}

struct stream *pair_loopback(struct services *s, struct loop *loop, const char *service)
{
    int fds[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds) != 0)
        return NULL;
    struct far_end *f = mem_alloc(sizeof *f);
    *f = (struct far_end){.task.run = pass_on,
                          .pairing = s->pairing,
                          .registered = pairing_registered(s->pairing, slice_str(service), false),
                          .worker = (unsigned)fds[1] % s->worker_n,
                          .fd = fds[1]};
    if (!f->registered || !pairing_post(s->pairing, &f->task))
        hang_up(f);
    return stream_adopt(&loop->uv, fds[0], SLICE_LITERAL(""), &unset, NULL);
}
