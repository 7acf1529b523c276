#include "node/core/sandbox/syscall_filter.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <seccomp.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

/* Linux numbers new calls alike on all architectures, a few each year. */
constexpr int NEW_CALLS_END = 512;
static_assert(SCMP_SYS(clone3) < NEW_CALLS_END);

struct filter {
    scmp_filter_ctx rules;
    bool failed;
    bool is_allowed[NEW_CALLS_END];
};

/* A call that this architecture lacks has a negative number. */
static void allow(struct filter *f, const int *calls, size_t n)
{
    for (const int *call = calls; call < calls + n; call++)
        if (*call >= 0) {
            f->failed |= seccomp_rule_add(f->rules, SCMP_ACT_ALLOW, *call, 0) != 0;
            f->is_allowed[*call] = true;
        }
}

/* Allows the call if these bits of an argument have one of the values. The kernel ignores the upper half of all such arguments. */
static void allow_if(struct filter *f, int call, unsigned argument, uint32_t mask, const int *values, size_t n)
{
    for (size_t i = 0; i < n && call >= 0; i++)
        f->failed |= seccomp_rule_add(f->rules, SCMP_ACT_ALLOW, call, 1,
                                      SCMP_CMP(argument, SCMP_CMP_MASKED_EQ, mask, (uint32_t)values[i])) != 0;
}

#define LIST(...) (const int[]){__VA_ARGS__}, sizeof((const int[]){__VA_ARGS__}) / sizeof(int)
#define S SCMP_SYS

// clang-format off
static void parser_allow(struct filter *f)
{
    allow(f, LIST(S(poll), S(ppoll), S(recvfrom), S(sendmsg), S(write), S(getrusage), S(brk), S(mmap), S(mremap), S(munmap),
                  S(mprotect), S(madvise), S(futex), S(sched_yield), S(getrandom), S(clock_gettime), S(getpid), S(gettid),
                  S(rt_sigaction), S(rt_sigprocmask), S(rt_sigreturn), S(sigaltstack), S(restart_syscall), S(exit_group)));
    allow_if(f, S(tgkill), 0, UINT32_MAX, LIST(getpid())); /* for abort */
}

/* Landlock does not cover a file's mode, owner, times, attributes or watches, so no such call is here. Before Linux 6.2 it does not
 * cover truncation either, which open also does for a reader, and for the access mode 3, which needs no right at all. */
static void files_allow(struct filter *f)
{
    allow_if(f, S(openat), 2, O_ACCMODE | O_TRUNC, LIST(O_RDONLY, O_WRONLY, O_RDWR, O_WRONLY | O_TRUNC, O_RDWR | O_TRUNC));
    allow(f, LIST(S(newfstatat), S(fstat), S(statx), S(statfs), S(fstatfs), S(faccessat), S(faccessat2), S(readlinkat),
                  S(getdents64), S(getcwd), S(chdir), S(fchdir), S(umask), S(memfd_create)));
    allow(f, LIST(S(mkdirat), S(unlinkat))); /* Landlock refuses them, but `mkdir -p` and `rm -f` need the usual errors */
    allow_if(f, S(open), 1, O_ACCMODE | O_TRUNC, LIST(O_RDONLY, O_WRONLY, O_RDWR, O_WRONLY | O_TRUNC, O_RDWR | O_TRUNC));
    allow(f, LIST(S(creat), S(stat), S(lstat), S(access), S(readlink), S(getdents), S(mkdir), S(unlink), S(rmdir)));
}

static void descriptors_allow(struct filter *f)
{
    allow(f, LIST(S(read), S(readv), S(pread64), S(preadv), S(preadv2), S(writev), S(pwrite64), S(pwritev), S(pwritev2),
                  S(lseek), S(sendfile), S(splice), S(tee), S(copy_file_range), S(fadvise64), S(readahead), S(ftruncate),
                  S(fallocate), S(fsync), S(fdatasync), S(flock), S(close), S(close_range), S(dup), S(dup3), S(pipe2),
                  S(pselect6), S(epoll_create1), S(epoll_ctl), S(epoll_pwait), S(eventfd2), S(signalfd4), S(timerfd_create),
                  S(timerfd_settime), S(timerfd_gettime), S(sendto), S(recvmsg), S(shutdown), S(getsockname), S(getpeername),
                  S(getsockopt), S(setsockopt)));
    allow(f, LIST(S(dup2), S(pipe), S(select), S(epoll_create), S(epoll_wait), S(eventfd)));
    /* Not F_SETOWN, which sends signals to any process of the user. */
    allow_if(f, S(fcntl), 1, UINT32_MAX, LIST(F_DUPFD, F_DUPFD_CLOEXEC, F_GETFD, F_SETFD, F_GETFL, F_SETFL, F_GETLK, F_SETLK, F_SETLKW,
                                               F_OFD_GETLK, F_OFD_SETLK, F_OFD_SETLKW, F_GETPIPE_SZ, F_SETPIPE_SZ, F_GET_SEALS, F_ADD_SEALS));
    allow_if(f, S(ioctl), 1, UINT32_MAX, LIST(TCGETS, TIOCGWINSZ, TIOCGPGRP, FIONREAD, FIONBIO, FIOCLEX, FIONCLEX));
    /* Not SOCK_DGRAM, which can send to any named socket. */
    allow_if(f, S(socketpair), 1, ~(uint32_t)(SOCK_CLOEXEC | SOCK_NONBLOCK), LIST(SOCK_STREAM, SOCK_SEQPACKET));
}

/* No call acts on another process, or leaves the process group, which is killed as a whole. */
static void processes_allow(struct filter *f)
{
    allow_if(f, S(clone), 0, CLONE_PARENT | CLONE_NEWUSER | CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS |
                              CLONE_NEWCGROUP, LIST(0));
    allow_if(f, S(prlimit64), 0, UINT32_MAX, LIST(0));
    allow(f, LIST(S(execve), S(execveat), S(exit), S(wait4), S(waitid), S(set_tid_address), S(set_robust_list), S(rseq),
                  S(prctl), S(seccomp), S(membarrier), S(mincore), S(msync), S(getrlimit), S(setrlimit)));
    allow(f, LIST(S(getuid), S(geteuid), S(getresuid), S(getgid), S(getegid), S(getresgid), S(getgroups), S(capget), S(getppid),
                  S(getpgid), S(getsid), S(getpriority), S(getcpu), S(sched_getaffinity), S(sched_getparam), S(sched_getscheduler),
                  S(sched_get_priority_min), S(sched_get_priority_max), S(get_mempolicy), S(uname), S(sysinfo), S(times)));
    allow(f, LIST(S(gettimeofday), S(clock_getres), S(nanosleep), S(clock_nanosleep), S(getitimer), S(setitimer), S(timer_create),
                  S(timer_settime), S(timer_gettime), S(timer_getoverrun), S(timer_delete), S(rt_sigpending), S(rt_sigsuspend),
                  S(rt_sigtimedwait)));
    allow(f, LIST(S(fork), S(vfork), S(arch_prctl), S(getpgrp), S(time), S(alarm), S(pause)));
}
// clang-format on

int syscall_filter_install(enum syscall_profile profile)
{
    struct filter f = {.rules = seccomp_init(SCMP_ACT_ERRNO(EPERM))};
    /* This fails where seccomp(2) is forbidden, as by our systemd unit. A foreign call then kills only its thread. */
    (void)seccomp_attr_set(f.rules, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_KILL_PROCESS);
    parser_allow(&f);
    if (profile >= SYSCALLS_PROGRAM) {
        files_allow(&f);
        descriptors_allow(&f);
        processes_allow(&f);
    }
    if (profile >= SYSCALLS_CLIENT) {
        allow_if(&f, S(socket), 0, UINT32_MAX, LIST(AF_INET, AF_INET6));
        allow(&f, LIST(S(connect), S(bind), S(sendmmsg), S(recvmmsg)));
    }
    for (int call = S(clone3); call < NEW_CALLS_END; call++)
        f.failed |= !f.is_allowed[call] && seccomp_rule_add(f.rules, SCMP_ACT_ERRNO(ENOSYS), call, 0) != 0;
    const bool is_loaded = !f.failed && seccomp_load(f.rules) == 0;
    seccomp_release(f.rules);
    return is_loaded ? 0 : -1;
}

bool syscall_filter_is_available(void)
{
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, NULL, 0, 0) < 0 && errno == EFAULT;
}
