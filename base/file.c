#include "base/file.h"

#include "base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

ssize_t file_read_start(int dir, const char *path, void *out, size_t size)
{
    const int fd = openat(dir, path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return -1;
    size_t n = 0;
    int error = 0;
    for (ssize_t got; !error && n < size && (got = read(fd, (uint8_t *)out + n, size - n)) != 0;) {
        if (got > 0)
            n += (size_t)got;
        else if (errno != EINTR)
            error = errno;
    }
    close(fd);
    errno = error;
    return error ? -1 : (ssize_t)n;
}

int file_write_all(int fd, struct slice bytes)
{
    while (bytes.n) {
        const ssize_t n = write(fd, bytes.p, bytes.n);
        if (n < 0 && errno != EINTR)
            return errno;
        bytes = slice_from(bytes, n > 0 ? (size_t)n : 0);
    }
    return 0;
}

int file_sync_directory(const char *path)
{
    const int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return errno;
    const int error = fsync(fd) == 0 ? 0 : errno;
    close(fd);
    return error;
}

int file_sync_parent(const char *path)
{
    char *copy = mem_strdup(path);
    const int error = file_sync_directory(dirname(copy));
    mem_free(copy);
    return error;
}

/* An existing file is not reused: it may have any mode, or be a link. */
static int temporary_create(int dir, const char *name)
{
    const int flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, fd = openat(dir, name, flags, 0600);
    return fd < 0 && errno == EEXIST && unlinkat(dir, name, 0) == 0 ? openat(dir, name, flags, 0600) : fd;
}

static int write_and_rename(int temporary_dir, const char *temporary, int dir, const char *name, struct slice contents,
                            enum file_durability durability)
{
    const int fd = temporary_create(temporary_dir, temporary);
    if (fd < 0)
        return errno;
    int error = file_write_all(fd, contents);
    if (!error && durability == FILE_DURABLE && fsync(fd) != 0)
        error = errno;
    if (close(fd) != 0 && !error)
        error = errno;
    if (!error && renameat(temporary_dir, temporary, dir, name) != 0)
        error = errno;
    if (error)
        unlinkat(temporary_dir, temporary, 0);
    return error;
}

int file_replace(const char *path, struct slice contents, enum file_durability durability)
{
    char temporary[PATH_MAX];
    if (snprintf(temporary, sizeof temporary, "%s.new", path) >= (int)sizeof temporary)
        return ENAMETOOLONG;
    const int error = write_and_rename(AT_FDCWD, temporary, AT_FDCWD, path, contents, durability);
    return !error && durability == FILE_DURABLE ? file_sync_parent(path) : error;
}

int file_replace_at(int temporary_dir, const char *temporary, int dir, const char *name, struct slice contents,
                    enum file_durability durability)
{
    const int error = write_and_rename(temporary_dir, temporary, dir, name, contents, durability);
    return !error && durability == FILE_DURABLE && fsync(dir) != 0 ? errno : error;
}
