#include "node/mailbox/search/texts/convert.h"

#include "base/clock.h"
#include "node/core/sandbox/sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

enum { LOOK_MS = 100, PIECE = 64 * 1024 };

int convert_open(void)
{
    return memfd_create("attachment", MFD_CLOEXEC);
}

/* Its own group: what it begins ends with it. */
static int begin(const struct convert *c, const char *type, const char *ending, int out, pid_t *pid_r)
{
    char *argv[] = {(char *)(uintptr_t) "maild", (char *)(uintptr_t)SANDBOX_WORD, (char *)(uintptr_t)c->program,
                    (char *)(uintptr_t)type,     (char *)(uintptr_t)ending,       NULL};
    char *env[] = {NULL};
    return sandbox_spawn(argv, env, (const int[]){c->in, out, -1}, pid_r) ? ERR_UNAVAILABLE : 0;
}

/* Until it is through with writing. ERR_INVALID: it takes too long, or writes too much. */
static int read_all(const struct convert *c, int from, struct buf *out)
{
    struct pollfd p = {.fd = from, .events = POLLIN};
    size_t before = buf_len(out);
    while (clock_steady_ms() < c->end_ms && buf_len(out) - before <= CONVERT_TEXT_MAX) {
        if (c->stopped && c->stopped(c->arg))
            return ERR_CANCELED;
        if (poll(&p, 1, LOOK_MS) <= 0)
            continue;
        ssize_t n = read(from, buf_reserve(out, PIECE), PIECE);
        if (n <= 0)
            return n == 0 ? 0 : ERR_IO;
        buf_commit(out, (size_t)n);
    }
    return ERR_INVALID;
}

/* The group is ended before its first process is let go of, whose number is the group's. */
static int end(pid_t pid, bool wait, int64_t end_ms)
{
    siginfo_t i = {0};
    while (wait && waitid(P_PID, (id_t)pid, &i, WEXITED | WNOWAIT | WNOHANG) == 0 && i.si_pid == 0 &&
           clock_steady_ms() < end_ms)
        usleep(1000);
    int status = i.si_pid == pid && i.si_code == CLD_EXITED ? i.si_status : -1;
    (void)kill(-pid, SIGKILL);
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
        continue;
    if (status == SANDBOX_NO_PROGRAM)
        return CONVERT_NO_PROGRAM;
    return status == 0 ? 0 : status == SANDBOX_NONE ? ERR_VERSION : ERR_INVALID;
}

int convert_run(const struct convert *c, const char *type, const char *ending, struct buf *out)
{
    int pipes[2];
    pid_t pid;
    size_t before = buf_len(out);
    if (lseek(c->in, 0, SEEK_SET) < 0 || pipe2(pipes, O_CLOEXEC))
        return ERR_UNAVAILABLE;
    int r = begin(c, type, ending, pipes[1], &pid);
    close(pipes[1]);
    if (r == 0) {
        r = read_all(c, pipes[0], out);
        int ended = end(pid, r == 0, c->end_ms);
        r = r ? r : ended;
    }
    close(pipes[0]);
    if (r)
        buf_truncate(out, before);
    return r;
}
