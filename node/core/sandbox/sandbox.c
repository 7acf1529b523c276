#include "node/core/sandbox/sandbox.h"

#include "node/core/sandbox/syscall_filter.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/landlock.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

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
           limit(RLIMIT_FSIZE, SANDBOX_FILE_MAX) || limit(RLIMIT_CORE, 0) || limit(RLIMIT_NOFILE, 64);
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

/* ---- entering it ---- */

const char *sandbox_gap(const char *data)
{
    char path[PATH_MAX];
    if (!syscall_filter_is_available())
        return "attachments are not searched: without seccomp filters, nothing keeps their converter from the network "
               "and other processes";
    if (!rights_known())
        return "attachments are not searched: without Landlock, nothing keeps their converter from the node's files";
    if (realpath(data, path) && strncmp(path, "/usr/", strlen("/usr/")) == 0)
        return "the attachment converter can read all mail and keys, because the data directory is below /usr";
    return NULL;
}

int sandbox_enter(void)
{
    closefrom(3);
    memory_last();
    return prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) ||
           (!SANDBOX_SANITIZED && limit(RLIMIT_AS, SANDBOX_MEMORY)) || syscall_filter_install(SYSCALLS_PARSER);
}

int sandbox_run(char **argv)
{
    char path[] = "PATH=/usr/local/bin:/usr/bin:/bin", language[] = "LANG=C.UTF-8", *env[] = {path, language, NULL};
    syscall(SYS_close_range, 3, ~0U, 0);
    prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0);
    /* The address space is limited last, because a sanitizer cannot allocate after that. */
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || limits_set() || files_limit(argv[0], NULL, 0) ||
        syscall_filter_install(SYSCALLS_PROGRAM) || limit(RLIMIT_AS, SANDBOX_MEMORY))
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
        (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || limit(RLIMIT_AS, (rlim_t)4 * SANDBOX_MEMORY) ||
         files_limit(argv[0], readable, sizeof readable / sizeof readable[0]) ||
         syscall_filter_install(SYSCALLS_CLIENT)))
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
