#include "node/core/runtime/memory.h"

#include "base/file.h"
#include "base/log.h"
#include "base/numbers.h"
#include "base/slice.h"
#include "base/split.h"

#include <fcntl.h>
#include <limits.h>
#include <malloc.h>
#include <stdio.h>
#include <unistd.h>
#include <uv.h>

/* Of its own: without pages of files, which the kernel takes back by itself. */
static uint64_t taken(void)
{
    unsigned long long resident = 0, shared = 0;
    FILE *f = fopen("/proc/self/statm", "re");
    if (f && fscanf(f, "%*s %llu %llu", &resident, &shared) != 2)
        resident = shared = 0;
    if (f)
        fclose(f);
    return (resident - shared) * (uint64_t)sysconf(_SC_PAGESIZE);
}

/* UINT64_MAX: no such file, or "max". */
static uint64_t limit_read(const char *path)
{
    char text[32];
    uint64_t limit;
    ssize_t n = file_read_start(AT_FDCWD, path, text, sizeof text);
    struct slice line = slice_make(text, n > 0 ? (size_t)n : 0);
    return slice_u64(slice_first(line, slice_find(line, '\n')), UINT64_MAX, &limit) == 0 ? limit : UINT64_MAX;
}

/* The lowest value of a file from the mount point down to the group. A container may have its own group mounted there, so
 * that the directories below do not exist. */
static uint64_t hierarchy_limit(const char *root, const char *mount, struct slice group, const char *file)
{
    char path[PATH_MAX];
    uint64_t limit = UINT64_MAX;
    for (size_t end = 0; end <= group.n; end++) {
        if (end < group.n && group.p[end] != '/')
            continue;
        int n = snprintf(path, sizeof path, "%s%s%.*s/%s", root, mount, (int)end, (const char *)group.p, file);
        if (n < (int)sizeof path)
            limit = u64_min(limit, limit_read(path));
    }
    return limit;
}

/* line: "ID:CONTROLLERS:PATH", with no controllers for v2 (cgroups(7)). */
static uint64_t group_limit(const char *root, struct slice line)
{
    struct slice rest = slice_from(line, slice_find(line, ':') + 1);
    struct slice controllers = slice_first(rest, slice_find(rest, ':')), group = slice_from(rest, controllers.n + 1);
    if (controllers.n == 0)
        return u64_min(hierarchy_limit(root, "/sys/fs/cgroup", group, "memory.max"),
                       hierarchy_limit(root, "/sys/fs/cgroup", group, "memory.high"));
    if (split_has(controllers, ',', SLICE_LITERAL("memory")))
        return hierarchy_limit(root, "/sys/fs/cgroup/memory", group, "memory.limit_in_bytes");
    return UINT64_MAX;
}

/* uv_get_constrained_memory knows neither cgroup v2 (before libuv 1.45) nor the limits of ancestors. */
uint64_t memory_cgroup_limit(const char *root)
{
    char path[PATH_MAX], line[PATH_MAX];
    uint64_t limit = UINT64_MAX;
    snprintf(path, sizeof path, "%s/proc/self/cgroup", root);
    FILE *f = fopen(path, "re");
    if (!f)
        return limit;
    while (fgets(line, sizeof line, f))
        limit = u64_min(limit, group_limit(root, slice_make(line, strcspn(line, "\n"))));
    fclose(f);
    return limit;
}

uint64_t memory_available(void)
{
    return u64_min(uv_get_total_memory(), memory_cgroup_limit(""));
}

uint64_t memory_mark_default(void)
{
    uint64_t most = memory_available();
    return most - most / 4;
}

bool memory_is_full(uint64_t mark, bool was)
{
    uint64_t most = was ? mark - mark / 8 : mark, used = taken();
    if (used > most) { /* part of it may be free here, and not given back */
        malloc_trim(0);
        used = taken();
    }
    bool full = used > most;
    if (full != was)
        log_event(full ? LOG_ERROR : LOG_INFO,
                  full ? "memory has reached its limit: mail is refused" : "memory is below its limit again",
                  LOG_U("used", used), LOG_U("limit", mark));
    return full;
}
