/* Space on the disk and in the state: measured each second, and what happens when the disk has none left for what is to be
 * applied. Nothing is lost by waiting for some: it is in the log. */
#include "replication/applier/internal.h"

#include "base/clock.h"
#include "base/log.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { SPACE_LOW = 16 * 1024 * 1024, RETRY_MS = 1000, RETRY_FULL_MS = 30000 };

static uint64_t disk_free(const struct applier *a)
{
    struct statvfs s;
    return statvfs(a->c.data_dir, &s) == 0 ? (uint64_t)s.f_bavail * (uint64_t)s.f_frsize : UINT64_MAX;
}

/* Some file systems count no inodes, and some only the used ones. So "none is free" is believed only if no file can be created. */
static uint64_t inodes_free(const struct applier *a, const char *name)
{
    char path[PATH_MAX];
    struct statvfs s;
    (void)snprintf(path, sizeof path, "%s%s", a->c.data_dir, name);
    if (statvfs(path, &s) != 0 || s.f_files == 0)
        return UINT64_MAX;
    if (s.f_favail > 0)
        return s.f_favail;
    int fd = open(path, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    if (fd >= 0)
        close(fd);
    return fd < 0 && errno == ENOSPC ? 0 : UINT64_MAX;
}

void applier_space_look(struct applier *a)
{
    struct store_stats st;
    store_stats(a->c.store, &st);
    atomic_store(&a->state_used, st.used);
    atomic_store(&a->state_map, st.map);
    atomic_store(&a->disk_free, disk_free(a));
    uint64_t for_data = inodes_free(a, ""), for_bodies = inodes_free(a, "/bodies");
    atomic_store(&a->inodes_free, for_data < for_bodies ? for_data : for_bodies);
}

/* LMDB says EIO, too, when a write was cut short for want of space. */
bool applier_space_gone(struct applier *a, int status)
{
    int64_t now = clock_steady_ms();
    if (status != ERR_NOSPACE && (status != ERR_IO || disk_free(a) >= SPACE_LOW))
        return false;
    if (!atomic_exchange(&a->waits, true))
        log_event(LOG_ERROR, "no space for the state: what is committed waits in the log",
                  LOG_U("index", a->store_index));
    a->retry_ms = now + RETRY_MS;
    a->retry_full_ms = now + RETRY_FULL_MS;
    return true;
}

/* A quota's end shows in no count of free bytes, so it is tried now and then whatever they say. */
bool applier_space_lacks(struct applier *a)
{
    int64_t now = atomic_load(&a->waits) ? clock_steady_ms() : INT64_MAX;
    return now < a->retry_ms || (now < a->retry_full_ms && disk_free(a) < SPACE_LOW);
}

void applier_space_found(struct applier *a)
{
    if (atomic_exchange(&a->waits, false))
        log_event(LOG_INFO, "there is space for the state again", LOG_U("index", a->store_index));
}

uint64_t applier_disk_free(const struct applier *a)
{
    return atomic_load(&a->disk_free);
}

uint64_t applier_inodes_free(const struct applier *a)
{
    return atomic_load(&a->inodes_free);
}

bool applier_waits(const struct applier *a)
{
    return atomic_load(&a->waits);
}

uint64_t applier_state_used(const struct applier *a, uint64_t *map_r)
{
    *map_r = atomic_load(&a->state_map);
    return atomic_load(&a->state_used);
}
