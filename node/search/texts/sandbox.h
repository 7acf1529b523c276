/* Runs a program that reads what strangers send, so that it can do no harm: no network, no file but programs and their libraries, nothing
 * of other processes; and so much processor time and memory. What the kernel lacks of that (Landlock, seccomp) ends it before it begins.
 *
 * A process of its own does that to itself: maild starts itself with SANDBOX_WORD as the first argument. */
#ifndef NODE_SEARCH_TEXTS_SANDBOX_H
#define NODE_SEARCH_TEXTS_SANDBOX_H

#define SANDBOX_WORD "--sandbox"
enum {
    SANDBOX_CPU_S = 20,
    SANDBOX_MEMORY = 1 << 30, /* octets of address space, each process */
    SANDBOX_PROCESSES = 32,   /* more than there are */
    SANDBOX_NONE = 113,       /* exit code: there is no sandbox here */
};

/* The program and its arguments, which end with NULL. It reads standard input and writes standard output. Returns only when it cannot
 * begin: the exit code. */
int sandbox_run(char **argv);

#endif
