/* Preloaded into maild by scenarios/crash_check.py. Each fault lasts while a file exists whose name begins with $CHECK_FAULTS:
 *   .hold    the background integrity check reads nothing
 *   .crash   LMDB aborts at its next write */
#include <dlfcn.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static bool is_on(const char *fault)
{
    char path[4200];
    (void)snprintf(path, sizeof path, "%s.%s", getenv("CHECK_FAULTS"), fault);
    return access(path, F_OK) == 0;
}

ssize_t pread(int fd, void *buf, size_t nbytes, off_t offset)
{
    char thread[16] = "";
    prctl(PR_GET_NAME, thread);
    while (strcmp(thread, "checker") == 0 && is_on("hold"))
        usleep(20000);
    return syscall(SYS_pread64, fd, buf, nbytes, offset);
}

ssize_t pwrite(int fd, const void *buf, size_t n, off_t offset)
{
    Dl_info caller;
    if (is_on("crash") && dladdr(__builtin_return_address(0), &caller) && strstr(caller.dli_fname, "liblmdb"))
        abort();
    return syscall(SYS_pwrite64, fd, buf, n, offset);
}
