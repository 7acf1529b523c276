#include "base/spool.h"

#include "base/err.h"
#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* The unread bytes are those of the file from `offset` to `file_size`, and then `tail`. */
struct spool {
    char *directory;
    uint64_t free_min;
    int fd; /* -1: there is no file */
    bool is_disk_unusable, is_large;
    uint64_t offset, file_size;
    struct buf tail;
};

struct spool *spool_new(const char *directory, uint64_t free_min)
{
    struct spool *s = mem_alloc(sizeof *s);
    *s = (struct spool){.directory = mem_strdup(directory), .free_min = free_min, .fd = -1};
    return s;
}

bool spool_fits(const char *directory, uint64_t free_min, uint64_t bytes)
{
    struct statvfs space;
    uint64_t free_bytes = statvfs(directory, &space) == 0 ? (uint64_t)space.f_bavail * space.f_frsize : 0;
    return bytes < free_bytes / 2 && free_bytes - bytes > free_min;
}

struct spool *spool_new_large(const char *directory, uint64_t free_min, uint64_t bytes)
{
    struct spool *s = spool_fits(directory, free_min, bytes) ? spool_new(directory, free_min) : NULL;
    if (s)
        s->is_large = true;
    return s;
}

void spool_free(struct spool **s)
{
    if (!*s)
        return;
    if ((*s)->fd >= 0)
        close((*s)->fd);
    buf_wipe(&(*s)->tail);
    mem_free((*s)->directory);
    mem_free(*s);
    *s = NULL;
}

/* Moves some of the tail to the file. */
static bool tail_write(struct spool *s)
{
    struct slice tail = buf_slice(&s->tail);
    struct statvfs space;
    if (s->fd < 0)
        s->fd = open(s->directory, O_TMPFILE | O_EXCL | O_RDWR | O_CLOEXEC, 0600);
    if (s->fd < 0 || fstatvfs(s->fd, &space) != 0)
        return false;
    uint64_t free_bytes = (uint64_t)space.f_bavail * space.f_frsize;
    if (free_bytes < tail.n || free_bytes - tail.n <= s->free_min)
        return false;
    ssize_t written = pwrite(s->fd, tail.p, tail.n, (off_t)s->file_size);
    if (written <= 0)
        return false;
    if (s->is_large &&
        sync_file_range(s->fd, (off_t)s->file_size, 0, SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER) != 0 &&
        errno != ENOSYS)
        return false;
    s->file_size += (uint64_t)written;
    buf_consume(&s->tail, (size_t)written);
    return true;
}

void spool_write(struct spool *s, struct slice data)
{
    buf_append_slice(&s->tail, data);
    while (buf_len(&s->tail) > SPOOL_MEMORY_MAX && !s->is_disk_unusable)
        s->is_disk_unusable = !tail_write(s);
}

int spool_read(struct spool *s, size_t n, struct buf *out)
{
    while (n > 0 && s->offset < s->file_size) {
        size_t wanted = n < s->file_size - s->offset ? n : (size_t)(s->file_size - s->offset);
        ssize_t got = pread(s->fd, buf_reserve(out, wanted), wanted, (off_t)s->offset);
        if (got <= 0)
            return got < 0 ? err_from_errno(errno) : ERR_IO;
        buf_commit(out, (size_t)got);
        s->offset += (uint64_t)got;
        n -= (size_t)got;
    }
    struct slice rest = slice_first(buf_slice(&s->tail), n);
    buf_append_slice(out, rest);
    buf_consume(&s->tail, rest.n);
    return 0;
}

uint64_t spool_unread(const struct spool *s)
{
    return s->file_size - s->offset + buf_len(&s->tail);
}

bool spool_is_full(const struct spool *s)
{
    return buf_len(&s->tail) > SPOOL_MEMORY_MAX;
}

size_t spool_in_memory(const struct spool *s)
{
    return buf_len(&s->tail);
}
