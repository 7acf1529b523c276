#include "node/core/runtime/process.h"

#include "base/clock.h"
#include "base/log_output.h"
#include "node/core/runtime/metrics.h"
#include "replication/raft_memory.h"

#include <dirent.h>
#include <malloc.h>
#include <stdio.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

static double cpu_s(void *arg)
{
    struct timespec t = {0};
    (void)arg;
    clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static double resident(void *arg)
{
    unsigned long long pages = 0;
    FILE *f = fopen("/proc/self/statm", "re");
    (void)arg;
    if (f && fscanf(f, "%*s %llu", &pages) != 1)
        pages = 0;
    if (f)
        fclose(f);
    return (double)pages * (double)sysconf(_SC_PAGESIZE);
}

/* mallinfo2 walks the free blocks of each arena while it holds that arena's lock, which takes long if the heap is fragmented.
 * A value is therefore reused for a thousand times as long as it took, however often the node is scraped. */
static double heap_used(void *arg)
{
    static _Thread_local int64_t next_ms;
    static _Thread_local size_t bytes;
    (void)arg;
    if (clock_steady_ms() >= next_ms) {
        int64_t began_us = clock_thread_us();
        struct mallinfo2 heap = mallinfo2();
        bytes = heap.uordblks + heap.hblkhd;
        next_ms = clock_steady_ms() + (clock_thread_us() - began_us); /* a millisecond for each microsecond */
    }
    return (double)bytes;
}

static double raft_memory(void *arg)
{
    (void)arg;
    return (double)replication_raft_memory();
}

static double files(void *arg)
{
    unsigned n = 0;
    DIR *d = opendir("/proc/self/fd");
    (void)arg;
    while (d && readdir(d))
        n++;
    if (d)
        closedir(d);
    return n > 3 ? n - 3 : 0; /* ".", "..", and the folder itself */
}

static double files_max(void *arg)
{
    struct rlimit r = {0};
    (void)arg;
    getrlimit(RLIMIT_NOFILE, &r);
    return (double)r.rlim_cur;
}

static double started_s(void *arg)
{
    return *(const double *)arg;
}

static double log_lines_dropped(void *arg)
{
    (void)arg;
    return (double)log_dropped();
}

static double one(void *arg)
{
    (void)arg;
    return 1;
}

void process_metrics(struct metrics *m)
{
    static double started;
    started = (double)clock_wall_ms() / 1000;
    metrics_counter_read(m, "process_cpu_seconds_total", "CPU time used, in seconds", NULL, cpu_s, NULL);
    metrics_gauge(m, "process_resident_memory_bytes", "Resident memory, including mapped file pages", NULL, resident,
                  NULL);
    metrics_gauge(m, "merlion_heap_bytes",
                  "Heap in use, including the Raft log and the caches, but not memory that is free for reuse", NULL,
                  heap_used, NULL);
    metrics_gauge(
        m, "merlion_raft_memory_bytes",
        "The part of the heap that holds the Raft log's recent entries and write buffers. It grows after a start, "
        "until old entries are dropped",
        NULL, raft_memory, NULL);
    metrics_gauge(m, "process_open_fds", "Open file descriptors (files and connections)", NULL, files, NULL);
    metrics_gauge(m, "process_max_fds", "Maximum number of open file descriptors", NULL, files_max, NULL);
    metrics_gauge(m, "process_start_time_seconds", "Start time of the process (Unix time)", NULL, started_s, &started);
    metrics_counter_read(m, "merlion_log_dropped_lines_total",
                         "Log lines dropped because standard error was stalled or could not be written", NULL,
                         log_lines_dropped, NULL);
    metrics_gauge(m, "merlion_build_info", "Always 1; the label is the version of maild",
                  "version=\"" MERLION_VERSION "\"", one, NULL);
}
