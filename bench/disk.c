/* What the disk can do at best: the bound of every durable acknowledgement. Each session appends to a file of its own. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bench/pool.h"

enum { PAGE = 4096 };

static void session_run(struct pool *p, int number, void *session)
{
    const struct load_options *o = p->options;
    char path[4096];
    size_t size = (o->size + PAGE - 1) / PAGE * PAGE;
    char *block = aligned_alloc(PAGE, size);
    uint64_t state = o->seed;
    if (!block)
        load_fail("out of memory");
    for (size_t i = 0; i < size; i++)
        block[i] = (char)load_random(&state);
    snprintf(path, sizeof path, "%s/mload.disk.%d", o->folder, number);
    int fd = open(path, O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, 0600);
    if (fd < 0)
        load_fail("%s: %s", path, strerror(errno));
    unlink(path);
    if (size > PAGE)
        (void)fcntl(fd, F_SETFL, O_DIRECT); /* where there is no such thing, the cache is the best */
    pool_ready(p);
    double now = p->start;
    long count = 0;
    for (; now < p->start + o->seconds; now = load_now(), count++)
        if (write(fd, block, size) != (ssize_t)size || fdatasync(fd) != 0)
            load_fail("%s: %s", path, strerror(errno));
    *(double *)session = (double)count / (now - p->start);
    close(fd);
    free(block);
}

void disk_run(const struct load_options *o)
{
    struct pool p = {0};
    double *rates = calloc((size_t)o->sessions, sizeof *rates), sum = 0;
    if (!rates)
        load_fail("out of memory");
    pool_run(&p, o, session_run, rates, sizeof *rates);
    for (int i = 0; i < o->sessions; i++)
        sum += rates[i];
    printf("{\"syncs\": %.0f}\n", sum);
    free(rates);
}
