/* disk_space.h */
#include "node/runtime/disk_space.h"

#include <limits.h>
#include <stdio.h>
#include <sys/statvfs.h>

enum { SEGMENTS_MIN = 32, SEGMENT_MIN = 8 << 20, SEGMENT_MAX = 256 << 20 };

static struct disk_space space_of(const char *data_dir, const char *name)
{
    char path[PATH_MAX];
    struct statvfs fs;
    if (snprintf(path, sizeof path, "%s/%s", data_dir, name) >= (int)sizeof path || statvfs(path, &fs) != 0)
        return (struct disk_space){0};
    return (struct disk_space){(uint64_t)fs.f_bavail * fs.f_frsize, (uint64_t)fs.f_blocks * fs.f_frsize};
}

struct disk_space disk_space_fullest(const char *data_dir)
{
    struct disk_space data = space_of(data_dir, ".");
    struct disk_space bodies = space_of(data_dir, "bodies");
    return (double)bodies.free * (double)data.size < (double)data.free * (double)bodies.size ? bodies : data;
}

uint64_t disk_segment_bytes(const char *data_dir)
{
    uint64_t size = space_of(data_dir, "bodies").size;
    uint64_t bytes = (size ? size : space_of(data_dir, ".").size) / SEGMENTS_MIN;
    return bytes == 0 || bytes > SEGMENT_MAX ? SEGMENT_MAX : bytes < SEGMENT_MIN ? SEGMENT_MIN : bytes;
}
