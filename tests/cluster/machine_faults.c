/* Preloaded into maild by support/machine.py. Files in the directory $MACHINE_FAULTS switch the faults:
 *   NAME.test  "MILLISECONDS ANSWER": the duration and the result of a lookup: an IP address, "again" or "noname"
 *   worker-N   that thread blocks for as long as the test holds a lock on the file */
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/file.h>
#include <unistd.h>

static int switch_open(const char *name)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s", getenv("MACHINE_FAULTS"), name);
    return open(path, O_RDONLY | O_CLOEXEC);
}

/* Never asks a name server. */
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **found)
{
    int (*next)(const char *, const char *, const struct addrinfo *, struct addrinfo **);
    char text[80] = "", *answer;
    int fd = name ? switch_open(name) : -1;
    if (fd < 0)
        return EAI_NONAME;
    ssize_t n = read(fd, text, sizeof text - 1);
    close(fd);
    poll(NULL, 0, (int)strtol(text, &answer, 10));
    if (n <= 0 || strcmp(answer, " again") == 0)
        return EAI_AGAIN;
    struct addrinfo numeric = {.ai_flags = AI_NUMERICHOST, .ai_socktype = hints ? hints->ai_socktype : 0};
    *(void **)&next = dlsym(RTLD_NEXT, "getaddrinfo");
    return next(answer + 1, service, &numeric, found);
}

int epoll_pwait(int epoll, struct epoll_event *events, int n, int timeout, const sigset_t *mask)
{
    int (*next)(int, struct epoll_event *, int, int, const sigset_t *);
    char thread[16] = "";
    pthread_getname_np(pthread_self(), thread, sizeof thread);
    int fd = strstr(thread, "worker-") ? switch_open(thread) : -1;
    if (fd >= 0) {
        flock(fd, LOCK_SH);
        close(fd);
    }
    *(void **)&next = dlsym(RTLD_NEXT, "epoll_pwait");
    return next(epoll, events, n, timeout, mask);
}

int epoll_wait(int epoll, struct epoll_event *events, int n, int timeout)
{
    return epoll_pwait(epoll, events, n, timeout, NULL);
}
