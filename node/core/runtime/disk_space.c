/* disk_space.h */
#include "node/core/runtime/disk_space.h"

#include "store/bodies.h"

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

enum { SEGMENTS_MIN = 32, SEGMENT_MIN = 8 << 20, SEGMENT_MAX = 256 << 20 };
enum {
    BLOB_RESERVE = 64 << 20, /* the default of blob_options.reserve_bytes */
    HOT_SEGMENTS_MIN = 2,    /* tiering cannot free the segment that is being written, nor one that is half hot */
    UPLOAD_BYTES = 64 << 20, /* mail keeps arriving while a pack is uploaded */
};

static struct disk_space space_of(const char *data_dir, const char *name)
{
    char path[PATH_MAX];
    struct statvfs fs;
    if (snprintf(path, sizeof path, "%s/%s", data_dir, name) >= (int)sizeof path || statvfs(path, &fs) != 0)
        return (struct disk_space){.inodes = UINT64_MAX};
    return (struct disk_space){(uint64_t)fs.f_bavail * fs.f_frsize, (uint64_t)fs.f_blocks * fs.f_frsize,
                               fs.f_files ? fs.f_favail : UINT64_MAX};
}

struct disk_space disk_space_fullest(const char *data_dir)
{
    struct disk_space data = space_of(data_dir, ".");
    struct disk_space bodies = space_of(data_dir, "bodies");
    return (double)bodies.free * (double)data.size < (double)data.free * (double)bodies.size ? bodies : data;
}

uint64_t disk_inodes_free(const char *data_dir)
{
    uint64_t data = space_of(data_dir, ".").inodes, bodies = space_of(data_dir, "bodies").inodes;
    return data < bodies ? data : bodies;
}

struct disk_space disk_space_without_bodies(const char *data_dir, uint64_t body_bytes)
{
    char path[PATH_MAX];
    struct stat data;
    struct stat bodies;
    struct disk_space space = space_of(data_dir, ".");
    (void)snprintf(path, sizeof path, "%s/bodies", data_dir);
    if (stat(data_dir, &data) != 0 || stat(path, &bodies) != 0 || data.st_dev == bodies.st_dev)
        space.free += body_bytes;
    return space;
}

struct disk_space disk_space_attainable(const char *data_dir, struct blob_log *hot)
{
    struct blob_stats st;
    blob_stats(hot, &st);
    uint64_t staying = HOT_SEGMENTS_MIN * disk_segment_bytes(data_dir);
    return disk_space_without_bodies(data_dir, st.bytes > staying ? st.bytes - staying : 0);
}

/* The search index stops growing at twice the reserve. */
uint64_t disk_free_minimum(uint64_t reserve)
{
    return (2 * reserve > BLOB_RESERVE ? 2 * reserve : BLOB_RESERVE) + UPLOAD_BYTES;
}

uint64_t disk_bodies_size(const char *data_dir)
{
    uint64_t size = space_of(data_dir, "bodies").size;
    return size ? size : space_of(data_dir, ".").size;
}

uint64_t disk_segment_bytes(const char *data_dir)
{
    uint64_t bytes = disk_bodies_size(data_dir) / SEGMENTS_MIN;
    return bytes == 0 || bytes > SEGMENT_MAX ? SEGMENT_MAX : bytes < SEGMENT_MIN ? SEGMENT_MIN : bytes;
}
