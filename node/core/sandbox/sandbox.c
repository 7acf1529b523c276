#include "node/core/sandbox/sandbox.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/landlock.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <spawn.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#if defined(__x86_64__)
#define ARCHITECTURE AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define ARCHITECTURE AUDIT_ARCH_AARCH64
#else
#define ARCHITECTURE 0 /* there is no sandbox */
#endif

/* ---- how much ---- */

static int limit(int what, rlim_t max)
{
    const struct rlimit l = {max, max};
    return setrlimit((__rlimit_resource_t)what, &l);
}

/* The limit counts all threads of the user, maild's too. */
static rlim_t tasks_of_user(void)
{
    DIR *d = opendir("/proc");
    char path[300];
    struct stat st;
    rlim_t n = 0;
    for (struct dirent *f; d && (f = readdir(d)) != NULL;) {
        snprintf(path, sizeof path, "/proc/%s/task", f->d_name);
        if (f->d_name[0] >= '1' && f->d_name[0] <= '9' && stat(path, &st) == 0 && st.st_uid == getuid())
            n += st.st_nlink > 2 ? st.st_nlink - 2 : 1;
    }
    if (d)
        closedir(d);
    return n;
}

/* When memory is short, it goes first. */
static void memory_last(void)
{
    int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    if (fd >= 0 && write(fd, "1000", 4) < 0)
        errno = 0; /* then it is as any other */
    if (fd >= 0)
        close(fd);
}

static int limits_set(void)
{
    memory_last();
    return limit(RLIMIT_NPROC, tasks_of_user() + SANDBOX_PROCESSES) || limit(RLIMIT_CPU, SANDBOX_CPU_S) ||
           limit(RLIMIT_FSIZE, SANDBOX_FILE_MAX) || limit(RLIMIT_CORE, 0) || limit(RLIMIT_NOFILE, 64) ||
           limit(RLIMIT_AS, SANDBOX_MEMORY);
}

/* ---- which files (Landlock) ---- */

enum { READ = LANDLOCK_ACCESS_FS_READ_FILE, RUN = LANDLOCK_ACCESS_FS_EXECUTE, LIST = LANDLOCK_ACCESS_FS_READ_DIR };

/* One that is not there needs no rule. */
static int allow(int rules, const char *path, unsigned may)
{
    struct stat st;
    int fd = open(path, O_PATH | O_CLOEXEC);
    if (fd < 0)
        return 0;
    bool folder = fstat(fd, &st) == 0 && S_ISDIR(st.st_mode);
    struct landlock_path_beneath_attr a = {.allowed_access = folder ? may : may & ~(unsigned)LIST, .parent_fd = fd};
    int r = (int)syscall(SYS_landlock_add_rule, rules, LANDLOCK_RULE_PATH_BENEATH, &a, 0);
    close(fd);
    return r;
}

/* All rights that the kernel knows are taken, those that are younger than its headers too. */
static __u64 rights_known(void)
{
    long version = syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION);
    unsigned bits = version <= 0 ? 0 : version == 1 ? 13 : version == 2 ? 14 : version < 5 ? 15 : 16;
    return ((__u64)1 << bits) - 1;
}

static int files_limit(const char *program, const char *const *readable, size_t readable_n)
{
    static const char *const folders[] = {
        "/usr", "/bin", "/lib", "/lib64", "/etc/alternatives", "/etc/fonts", "/etc/ld.so.cache"};
    struct landlock_ruleset_attr all = {.handled_access_fs = rights_known()};
    int rules = all.handled_access_fs ? (int)syscall(SYS_landlock_create_ruleset, &all, sizeof all, 0) : -1;
    if (rules < 0)
        return -1;
    int r = allow(rules, program, READ | RUN) || allow(rules, "/dev/null", READ | LANDLOCK_ACCESS_FS_WRITE_FILE) ||
            allow(rules, "/dev/urandom", READ);
    for (size_t i = 0; i < sizeof folders / sizeof folders[0]; i++)
        r = r || allow(rules, folders[i], READ | RUN | LIST);
    for (size_t i = 0; i < readable_n; i++)
        r = r || (readable[i] && allow(rules, readable[i], READ | LIST));
    r = r || syscall(SYS_landlock_restrict_self, rules, 0);
    close(rules);
    return r;
}

/* ---- which calls (seccomp) ---- */

#define REFUSE BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM)
#define ALLOW BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)
#define LOAD(member) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, member))
#define UNLESS(value) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, (value), 0, 1)
#define NO(call) UNLESS(SYS_##call), REFUSE
#define YES(call) UNLESS(SYS_##call), ALLOW
#define NATIVE_ONLY                                                                                                    \
    LOAD(arch), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARCHITECTURE, 1, 0),                                               \
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_KILL_PROCESS)

/* No sockets, but IP for a client; nothing that reaches other processes of the same user, or leaves the group that is ended as a whole. */
static int calls_limit(bool is_client)
{
    struct sock_filter program[] = {
        NATIVE_ONLY,
        LOAD(nr),
#ifdef __x86_64__
        BPF_JUMP(BPF_JMP | BPF_JGE | BPF_K, 0x40000000 /* x32 */, 0, 1),
        REFUSE,
#endif
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_socket, 0, 5),
        LOAD(args[0]),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, AF_INET, 1, 0),
        UNLESS(AF_INET6),
        BPF_STMT(BPF_RET | BPF_K, is_client ? SECCOMP_RET_ALLOW : SECCOMP_RET_ERRNO | EPERM),
        REFUSE,
        NO(io_uring_setup),
        NO(truncate), /* Landlock covers it only since Linux 6.2 */
        NO(setsid),
        NO(setpgid),
        NO(kill),
        NO(tkill),
        NO(tgkill),
        NO(rt_sigqueueinfo),
        NO(rt_tgsigqueueinfo),
        NO(pidfd_open),
        NO(pidfd_send_signal),
        NO(pidfd_getfd),
        NO(ptrace),
        NO(process_vm_readv),
        NO(process_vm_writev),
        NO(process_madvise),
        NO(kcmp),
        NO(setpriority),
        NO(ioprio_set),
        NO(sched_setaffinity),
        NO(sched_setattr),
        NO(sched_setparam),
        NO(sched_setscheduler),
        NO(migrate_pages),
        NO(move_pages),
        NO(shmget),
        NO(shmat),
        NO(shmctl),
        NO(semget),
        NO(semctl),
        NO(semop),
        NO(semtimedop),
        NO(msgget),
        NO(msgctl),
        NO(msgsnd),
        NO(msgrcv),
        NO(mq_open),
        NO(mq_unlink),
        NO(add_key),
        NO(request_key),
        NO(keyctl),
        NO(bpf),
        NO(perf_event_open),
        NO(userfaultfd),
        NO(unshare),
        NO(setns),
        NO(mount),
        NO(umount2),
        NO(pivot_root),
        NO(chroot),
        /* Limits, but its own. */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_prlimit64, 1, 0),
        ALLOW,
        LOAD(args[0]),
        UNLESS(0),
        ALLOW,
        REFUSE,
    };
    const struct sock_fprog filter = {sizeof program / sizeof program[0], program};
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter, 0, 0);
}

/* An allowlist: no call opens or names a file, makes a socket or a process, or reaches another process. */
static int calls_allow_few(void)
{
    struct sock_filter program[] = {
        NATIVE_ONLY,
        LOAD(nr),
#ifdef SYS_poll
        YES(poll),
#endif
        YES(ppoll),
        YES(recvfrom),
        YES(sendmsg),
        YES(write),
        YES(getrusage),
        YES(brk),
        YES(mmap),
        YES(mremap),
        YES(munmap),
        YES(mprotect),
        YES(madvise),
        YES(futex),
        YES(sched_yield),
        YES(getrandom),
        YES(clock_gettime),
        YES(getpid),
        YES(gettid),
        YES(rt_sigaction),
        YES(rt_sigprocmask),
        YES(rt_sigreturn),
        YES(sigaltstack),
        YES(restart_syscall),
        YES(exit_group),
        /* Signals to itself, for abort. */
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_tgkill, 1, 0),
        REFUSE,
        LOAD(args[0]),
        UNLESS((unsigned)getpid()),
        ALLOW,
        REFUSE,
    };
    const struct sock_fprog filter = {sizeof program / sizeof program[0], program};
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter, 0, 0);
}

int sandbox_enter(void)
{
    closefrom(3);
    memory_last();
    return ARCHITECTURE == 0 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) ||
           (!SANDBOX_SANITIZED && limit(RLIMIT_AS, SANDBOX_MEMORY)) || calls_allow_few();
}

int sandbox_run(char **argv)
{
    char path[] = "PATH=/usr/local/bin:/usr/bin:/bin", language[] = "LANG=C.UTF-8", *env[] = {path, language, NULL};
    syscall(SYS_close_range, 3, ~0U, 0);
    prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
    if (ARCHITECTURE == 0 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || limits_set() || files_limit(argv[0], NULL, 0) ||
        calls_limit(false))
        return SANDBOX_NONE;
    execve(argv[0], argv, env);
    return SANDBOX_NO_PROGRAM;
}

int sandbox_client_run(char **argv)
{
    const char *const readable[] = {"/etc/ssl/certs", "/etc/ssl/openssl.cnf",  "/etc/resolv.conf",
                                    "/etc/hosts",     "/etc/host.conf",        "/etc/nsswitch.conf",
                                    "/etc/gai.conf",  getenv("SSL_CERT_FILE"), getenv("SSL_CERT_DIR")};
    closefrom(4);
    memory_last();
    prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0);
    prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
    if (!SANDBOX_SANITIZED && /* sanitizers need /proc and ptrace */
        (ARCHITECTURE == 0 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || limit(RLIMIT_AS, (rlim_t)4 * SANDBOX_MEMORY) ||
         files_limit(argv[0], readable, sizeof readable / sizeof readable[0]) || calls_limit(true)))
        return SANDBOX_NONE;
    execv(argv[0], argv);
    return 127;
}

/* ---- starting it ---- */

/* The binary is passed as descriptor n, because under valgrind executing /proc/self/exe would start valgrind. */
static int files_pass(posix_spawn_file_actions_t *actions, const int *files, int n, int binary)
{
    int error = 0;
    for (int fd = 0; fd < n && error == 0; fd++)
        error = files[fd] < 0 ? posix_spawn_file_actions_addopen(actions, fd, "/dev/null", O_RDWR, 0)
                              : posix_spawn_file_actions_adddup2(actions, files[fd], fd);
    error = error ? error : posix_spawn_file_actions_adddup2(actions, binary, n);
    return error ? error : posix_spawn_file_actions_addclosefrom_np(actions, n + 1);
}

static int spawn(char **argv, char **env, const int *files, int n, pid_t *pid_r)
{
    char path[32];
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t how;
    sigset_t none, all;
    int binary = open("/proc/self/exe", O_PATH | O_CLOEXEC);
    if (binary < 0)
        return errno;
    sigemptyset(&none);
    sigfillset(&all);
    posix_spawn_file_actions_init(&actions);
    posix_spawnattr_init(&how);
    posix_spawnattr_setflags(&how, POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    posix_spawnattr_setsigmask(&how, &none);
    posix_spawnattr_setsigdefault(&how, &all);
    snprintf(path, sizeof path, "/proc/self/fd/%d", n);
    int error = files_pass(&actions, files, n, binary);
    error = error ? error : posix_spawn(pid_r, path, &actions, &how, argv, env);
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&how);
    close(binary);
    return error;
}

int sandbox_spawn(char **argv, char **env, const int files[3], pid_t *pid_r)
{
    return spawn(argv, env, files, 3, pid_r);
}

int sandbox_client_spawn(char **argv, const int files[4], pid_t *pid_r)
{
    static const char *const kept[] = {"SSL_CERT_FILE=", "SSL_CERT_DIR=", "https_proxy=", "no_proxy="};
    enum { KEPT_N = sizeof kept / sizeof kept[0] };
    char *env[KEPT_N + 1] = {0};
    size_t n = 0;
    for (char **variable = environ; *variable; variable++)
        for (size_t i = 0; i < KEPT_N && n < KEPT_N; i++)
            if (strncmp(*variable, kept[i], strlen(kept[i])) == 0)
                env[n++] = *variable;
    return spawn(argv, env, files, 4, pid_r);
}
