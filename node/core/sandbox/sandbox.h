/* Runs a program that reads what strangers send, so that it can do no harm: no network, no file but programs and their libraries, nothing
 * of other processes; and so much processor time and memory. What the kernel lacks of that (Landlock, seccomp) ends it before it begins.
 *
 * A process of its own does that to itself: maild starts itself with SANDBOX_WORD as the first argument. */
#ifndef NODE_SANDBOX_SANDBOX_H
#define NODE_SANDBOX_SANDBOX_H

#include <sys/types.h>

/* Sanitizers reserve terabytes of address space, and write their reports to standard error. */
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SANDBOX_SANITIZED 1
#else
#define SANDBOX_SANITIZED 0
#endif

#define SANDBOX_WORD "--sandbox"
#define SANDBOX_CLIENT_WORD "--sandbox-client"
enum {
    SANDBOX_CPU_S = 20,
    SANDBOX_MEMORY = 1 << 30,    /* octets of address space, each process */
    SANDBOX_FILE_MAX = 64 << 20, /* octets of a file in memory (memfd_create); it can write no other */
    SANDBOX_PROCESSES = 32,      /* more than there are */
    SANDBOX_NONE = 113,          /* exit code: there is no sandbox here */
    SANDBOX_NO_PROGRAM = 114,    /* exit code of sandbox_run: the program cannot be executed */
};

/* The program and its arguments, which end with NULL. It reads standard input and writes standard output. Returns only when it cannot
 * begin: the exit code. */
int sandbox_run(char **argv);
/* What protection sandbox_run lacks on this machine for this data directory, as a static text for the operator. NULL: none. */
const char *sandbox_gap(const char *data);
/* Confines the calling process, which has one thread, more strictly: it can only compute and use the descriptors that it has. This
 * needs no Landlock, and sets no CPU limit. Returns 0, or nonzero if the system does not allow it. */
int sandbox_enter(void);

/* Starts the running binary again, even if an upgrade has replaced its file, in a new process group. `files` become its standard
 * input, output and error; -1 is /dev/null. Returns 0 or an errno value. Any thread. */
int sandbox_spawn(char **argv, char **env, const int files[3], pid_t *pid_r);

/* As sandbox_run, for a network client. It may also open IP sockets, and read the resolver's files and the trusted certificates. It has
 * no CPU limit, and is killed with its parent. */
int sandbox_client_run(char **argv);
/* As sandbox_spawn, with a descriptor 3, and the node's settings for proxies and trusted certificates. Main thread. */
int sandbox_client_spawn(char **argv, const int files[4], pid_t *pid_r);

#endif
