#include "node/core/runtime/process.h"

#include "base/clock.h"
#include "base/log_output.h"
#include "node/core/runtime/metrics.h"

#include <dirent.h>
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
    metrics_gauge(m, "process_open_fds", "Open file descriptors (files and connections)", NULL, files, NULL);
    metrics_gauge(m, "process_max_fds", "Maximum number of open file descriptors", NULL, files_max, NULL);
    metrics_gauge(m, "process_start_time_seconds", "Start time of the process (Unix time)", NULL, started_s, &started);
    metrics_counter_read(m, "merlion_log_dropped_lines_total",
                         "Log lines dropped because standard error was stalled or could not be written", NULL,
                         log_lines_dropped, NULL);
    metrics_gauge(m, "merlion_build_info", "Always 1; the label is the version of maild",
                  "version=\"" MERLION_VERSION "\"", one, NULL);
}
