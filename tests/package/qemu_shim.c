/* Preloaded under qemu-user, which lacks the asynchronous I/O that libraft calls through syscall(). Writes complete at once, and a
 * context is a pipe of their events. libraft submits one write at a time. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdarg.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

union word {
    long number;
    void *pointer;
    int pipe[2];
};

static long submit(union word context, struct iocb *c)
{
    const union word data = {(long)c->aio_buf};
    const int fd = (int)c->aio_fildes;
    const ssize_t n = c->aio_lio_opcode == IOCB_CMD_PWRITEV
                          ? pwritev(fd, data.pointer, (int)c->aio_nbytes, c->aio_offset)
                          : pwrite(fd, data.pointer, c->aio_nbytes, c->aio_offset);
    const struct io_event event = {.data = c->aio_data, .obj = (__u64)c, .res = n < 0 || fdatasync(fd) ? -errno : n};
    if (write(context.pipe[1], &event, sizeof event) < 0)
        return -1;
    return (c->aio_flags & IOCB_FLAG_RESFD) && eventfd_write((int)c->aio_resfd, 1) ? -1 : 1;
}

static long events_get(union word context, long most, struct io_event *events)
{
    const ssize_t n = read(context.pipe[0], events, (size_t)most * sizeof *events);
    return n < 0 ? 0 : n / (long)sizeof *events;
}

long syscall(long sysno, ...)
{
    union word w[6];
    va_list arguments;
    va_start(arguments, sysno);
    for (size_t i = 0; i < sizeof w / sizeof *w; i++)
        w[i].number = va_arg(arguments, long);
    va_end(arguments);
    if (sysno == SYS_io_setup)
        return pipe2(w[1].pointer, O_CLOEXEC | O_NONBLOCK);
    if (sysno == SYS_io_destroy)
        return close(w[0].pipe[0]) | close(w[0].pipe[1]);
    if (sysno == SYS_io_submit)
        return submit(w[0], *(struct iocb **)w[2].pointer);
    if (sysno == SYS_io_getevents)
        return events_get(w[0], w[2].number, w[3].pointer);
    long (*real)(long, ...) = (long (*)(long, ...))dlsym(RTLD_NEXT, "syscall");
    return real(sysno, w[0].number, w[1].number, w[2].number, w[3].number, w[4].number, w[5].number);
}

/* qemu-user has no seccomp either. Filters are accepted without effect, so that the parsers run; tests of confinement are skipped. */
int prctl(int option, ...)
{
    long w[4];
    va_list arguments;
    va_start(arguments, option);
    for (size_t i = 0; i < sizeof w / sizeof *w; i++)
        w[i] = va_arg(arguments, long);
    va_end(arguments);
    return option == PR_SET_SECCOMP ? 0 : (int)syscall(SYS_prctl, option, w[0], w[1], w[2], w[3], 0);
}
