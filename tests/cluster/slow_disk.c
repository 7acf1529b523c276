/* Preloaded into maild by support/disks.py. Each sync, and each write of the Raft log, waits for as many milliseconds as the file
 * $SLOW_DISK says. The file is read again while a call waits, so a test can end a stall at any time. */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { STEP_MS = 20, SYSCALL_ARGUMENTS = 6 };

static long delay_ms(void)
{
    char text[24] = "";
    const char *path = getenv("SLOW_DISK");
    int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return 0;
    ssize_t n = read(fd, text, sizeof text - 1);
    close(fd);
    return n > 0 ? strtol(text, NULL, 10) : 0;
}

static bool must_not_block(long list)
{
    struct iocb *const *requests = (struct iocb *const *)(intptr_t)list; // NOLINT(performance-no-int-to-ptr)
    return requests[0]->aio_rw_flags & RWF_NOWAIT;
}

/* libraft calls io_submit through this function. After EAGAIN it submits again from a thread that may block. */
long syscall(long number, ...)
{
    long (*next)(long, ...);
    long a[SYSCALL_ARGUMENTS];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < SYSCALL_ARGUMENTS; i++)
        a[i] = va_arg(list, long);
    va_end(list);
    if (number == SYS_io_submit && must_not_block(a[2]) && delay_ms() > 0) {
        errno = EAGAIN;
        return -1;
    }
    if (number == SYS_io_submit || number == SYS_fsync || number == SYS_fdatasync)
        for (long waited = 0; waited < delay_ms(); waited += STEP_MS)
            usleep(STEP_MS * 1000);
    *(void **)&next = dlsym(RTLD_NEXT, "syscall");
    return next(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}

int fsync(int fd)
{
    return (int)syscall(SYS_fsync, fd);
}

int fdatasync(int fd)
{
    return (int)syscall(SYS_fdatasync, fd);
}
