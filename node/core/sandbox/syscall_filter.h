/* The seccomp allowlists of the sandboxes, compiled by libseccomp. Any other call fails with EPERM, or with ENOSYS if it is so new that
 * the C library has a fallback for it. */
#ifndef NODE_SANDBOX_SYSCALL_FILTER_H
#define NODE_SANDBOX_SYSCALL_FILTER_H

#include <stdbool.h>

/* Each includes those before it. */
enum syscall_profile {
    SYSCALLS_PARSER,  /* computes, and uses the descriptors that it has */
    SYSCALLS_PROGRAM, /* also opens files and starts programs, so it needs Landlock */
    SYSCALLS_CLIENT,  /* also uses IP sockets */
};

bool syscall_filter_is_available(void);
/* For the calling thread, which has set no_new_privs, and all that it starts. Returns 0 or -1. */
int syscall_filter_install(enum syscall_profile profile);

#endif
