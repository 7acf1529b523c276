#include "node/core/sandbox/syscall_filter.h"

#include "base/err.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sched.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#if defined(__x86_64__)
#define ARCHITECTURE AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define ARCHITECTURE AUDIT_ARCH_AARCH64
#endif

#ifdef ARCHITECTURE

struct filter {
    struct sock_filter code[1024];
    unsigned short n;
};

/* If the instruction is a comparison that fails, it skips the next `skip` ones. */
static void emit(struct filter *f, uint16_t code, uint32_t operand, uint8_t skip)
{
    ENSURE(f->n < sizeof f->code / sizeof f->code[0]);
    f->code[f->n++] = (struct sock_filter){.code = code, .jf = skip, .k = operand};
}

static void allow(struct filter *f, const unsigned *calls, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        emit(f, BPF_JMP | BPF_JEQ, calls[i], 1);
        emit(f, BPF_RET, SECCOMP_RET_ALLOW, 0);
    }
}

/* Allows the call if these bits of an argument have one of the values. The kernel ignores the upper half of all such arguments. */
static void allow_if(struct filter *f, unsigned call, unsigned argument, uint32_t mask, const unsigned *values,
                     size_t n)
{
    emit(f, BPF_JMP | BPF_JEQ, call, (uint8_t)(2 * n + 3));
    emit(f, BPF_LD | BPF_ABS, (uint32_t)(offsetof(struct seccomp_data, args) + argument * sizeof(uint64_t)), 0);
    emit(f, BPF_ALU | BPF_AND, mask, 0);
    allow(f, values, n);
    emit(f, BPF_LD | BPF_ABS, offsetof(struct seccomp_data, nr), 0);
}

#define LIST(...) (const unsigned[]){__VA_ARGS__}, sizeof((const unsigned[]){__VA_ARGS__}) / sizeof(unsigned)

// clang-format off
static void parser_allow(struct filter *f)
{
    allow(f, LIST(SYS_ppoll, SYS_recvfrom, SYS_sendmsg, SYS_write, SYS_getrusage, SYS_brk, SYS_mmap, SYS_mremap, SYS_munmap,
                  SYS_mprotect, SYS_madvise, SYS_futex, SYS_sched_yield, SYS_getrandom, SYS_clock_gettime, SYS_getpid, SYS_gettid,
                  SYS_rt_sigaction, SYS_rt_sigprocmask, SYS_rt_sigreturn, SYS_sigaltstack, SYS_restart_syscall, SYS_exit_group));
#ifdef __x86_64__
    allow(f, LIST(SYS_poll));
#endif
    allow_if(f, SYS_tgkill, 0, UINT32_MAX, LIST((unsigned)getpid())); /* for abort */
}

/* Landlock does not cover a file's mode, owner, times, attributes or watches, so no such call is here. Before Linux 6.2 it does not
 * cover truncation either, which open also does for a reader, and for the access mode 3, which needs no right at all. */
static void files_allow(struct filter *f)
{
    allow_if(f, SYS_openat, 2, O_ACCMODE | O_TRUNC, LIST(O_RDONLY, O_WRONLY, O_RDWR, O_WRONLY | O_TRUNC, O_RDWR | O_TRUNC));
    allow(f, LIST(SYS_newfstatat, SYS_fstat, SYS_statx, SYS_statfs, SYS_fstatfs, SYS_faccessat, SYS_faccessat2, SYS_readlinkat,
                  SYS_getdents64, SYS_getcwd, SYS_chdir, SYS_fchdir, SYS_umask, SYS_memfd_create));
    allow(f, LIST(SYS_mkdirat, SYS_unlinkat)); /* Landlock refuses them, but `mkdir -p` and `rm -f` need the usual errors */
#ifdef __x86_64__
    allow_if(f, SYS_open, 1, O_ACCMODE | O_TRUNC, LIST(O_RDONLY, O_WRONLY, O_RDWR, O_WRONLY | O_TRUNC, O_RDWR | O_TRUNC));
    allow(f, LIST(SYS_creat, SYS_stat, SYS_lstat, SYS_access, SYS_readlink, SYS_getdents, SYS_mkdir, SYS_unlink, SYS_rmdir));
#endif
}

static void descriptors_allow(struct filter *f)
{
    allow(f, LIST(SYS_read, SYS_readv, SYS_pread64, SYS_preadv, SYS_preadv2, SYS_writev, SYS_pwrite64, SYS_pwritev, SYS_pwritev2,
                  SYS_lseek, SYS_sendfile, SYS_splice, SYS_tee, SYS_copy_file_range, SYS_fadvise64, SYS_readahead, SYS_ftruncate,
                  SYS_fallocate, SYS_fsync, SYS_fdatasync, SYS_flock, SYS_close, SYS_close_range, SYS_dup, SYS_dup3, SYS_pipe2,
                  SYS_pselect6, SYS_epoll_create1, SYS_epoll_ctl, SYS_epoll_pwait, SYS_eventfd2, SYS_signalfd4, SYS_timerfd_create,
                  SYS_timerfd_settime, SYS_timerfd_gettime, SYS_sendto, SYS_recvmsg, SYS_shutdown, SYS_getsockname, SYS_getpeername,
                  SYS_getsockopt, SYS_setsockopt));
#ifdef __x86_64__
    allow(f, LIST(SYS_dup2, SYS_pipe, SYS_select, SYS_epoll_create, SYS_epoll_wait, SYS_eventfd));
#endif
    /* Not F_SETOWN, which sends signals to any process of the user. */
    allow_if(f, SYS_fcntl, 1, UINT32_MAX, LIST(F_DUPFD, F_DUPFD_CLOEXEC, F_GETFD, F_SETFD, F_GETFL, F_SETFL, F_GETLK, F_SETLK, F_SETLKW,
                                               F_OFD_GETLK, F_OFD_SETLK, F_OFD_SETLKW, F_GETPIPE_SZ, F_SETPIPE_SZ, F_GET_SEALS, F_ADD_SEALS));
    allow_if(f, SYS_ioctl, 1, UINT32_MAX, LIST(TCGETS, TIOCGWINSZ, TIOCGPGRP, FIONREAD, FIONBIO, FIOCLEX, FIONCLEX));
    /* Not SOCK_DGRAM, which can send to any named socket. */
    allow_if(f, SYS_socketpair, 1, ~(uint32_t)(SOCK_CLOEXEC | SOCK_NONBLOCK), LIST(SOCK_STREAM, SOCK_SEQPACKET));
}

/* No call acts on another process, or leaves the process group, which is killed as a whole. */
static void processes_allow(struct filter *f)
{
    allow_if(f, SYS_clone, 0, CLONE_PARENT | CLONE_NEWUSER | CLONE_NEWNS | CLONE_NEWPID | CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWUTS |
                              CLONE_NEWCGROUP, LIST(0));
    allow_if(f, SYS_prlimit64, 0, UINT32_MAX, LIST(0));
    allow(f, LIST(SYS_execve, SYS_execveat, SYS_exit, SYS_wait4, SYS_waitid, SYS_set_tid_address, SYS_set_robust_list, SYS_rseq,
                  SYS_prctl, SYS_seccomp, SYS_membarrier, SYS_mincore, SYS_msync, SYS_getrlimit, SYS_setrlimit));
    allow(f, LIST(SYS_getuid, SYS_geteuid, SYS_getresuid, SYS_getgid, SYS_getegid, SYS_getresgid, SYS_getgroups, SYS_capget, SYS_getppid,
                  SYS_getpgid, SYS_getsid, SYS_getpriority, SYS_getcpu, SYS_sched_getaffinity, SYS_sched_getparam, SYS_sched_getscheduler,
                  SYS_sched_get_priority_min, SYS_sched_get_priority_max, SYS_get_mempolicy, SYS_uname, SYS_sysinfo, SYS_times));
    allow(f, LIST(SYS_gettimeofday, SYS_clock_getres, SYS_nanosleep, SYS_clock_nanosleep, SYS_getitimer, SYS_setitimer, SYS_timer_create,
                  SYS_timer_settime, SYS_timer_gettime, SYS_timer_getoverrun, SYS_timer_delete, SYS_rt_sigpending, SYS_rt_sigsuspend,
                  SYS_rt_sigtimedwait));
#ifdef __x86_64__
    allow(f, LIST(SYS_fork, SYS_vfork, SYS_arch_prctl, SYS_getpgrp, SYS_time, SYS_alarm, SYS_pause));
#endif
}
// clang-format on

int syscall_filter_install(enum syscall_profile profile)
{
    struct filter f = {0};
    emit(&f, BPF_LD | BPF_ABS, offsetof(struct seccomp_data, arch), 0);
    f.code[f.n++] = (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ, ARCHITECTURE, 1, 0);
    emit(&f, BPF_RET, SECCOMP_RET_KILL_PROCESS, 0);
    emit(&f, BPF_LD | BPF_ABS, offsetof(struct seccomp_data, nr), 0);
    parser_allow(&f);
    if (profile >= SYSCALLS_PROGRAM) {
        files_allow(&f);
        descriptors_allow(&f);
        processes_allow(&f);
    }
    if (profile >= SYSCALLS_CLIENT) {
        allow_if(&f, SYS_socket, 0, UINT32_MAX, LIST(AF_INET, AF_INET6));
        allow(&f, LIST(SYS_connect, SYS_bind, SYS_sendmmsg, SYS_recvmmsg));
    }
    emit(&f, BPF_JMP | BPF_JGE, SYS_clone3, 1);
    emit(&f, BPF_RET, SECCOMP_RET_ERRNO | ENOSYS, 0);
    emit(&f, BPF_RET, SECCOMP_RET_ERRNO | EPERM, 0);
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &(struct sock_fprog){f.n, f.code}, 0, 0);
}

bool syscall_filter_is_available(void)
{
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, NULL, 0, 0) < 0 && errno == EFAULT;
}

#else
// clang-format off
int syscall_filter_install(enum syscall_profile profile) { (void)profile; return -1; }
bool syscall_filter_is_available(void) { return false; }
// clang-format on
#endif
