#include "replication/raft/segments.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* libraft's largest segment (8 MB), and behind that the header of as many entries as it would believe in (8 MB / 32, 16
 * bytes each). */
enum { LENGTH_MIN = (8 + 4 + 4) << 20 };

static _Alignas(4096) char zeros[1 << 20]; /* never written: one page of memory */

static bool is_blank(int fd)
{
    char block[1 << 14];
    for (off_t at = 0;;) {
        ssize_t n = pread(fd, block, sizeof block, at);
        if (n <= 0 || memcmp(block, zeros, (size_t)n) != 0)
            return n == 0;
        at += n;
    }
}

static int format_restore(int fd)
{
    static const char format = 1; /* the first byte of a little-endian u64 */
    char found[8];
    ssize_t n = pread(fd, found, sizeof found, 0);
    if (n < 0)
        return errno;
    if (memcmp(found, zeros, (size_t)n) != 0 || is_blank(fd))
        return 0;
    return pwrite(fd, &format, 1, 0) < 0 ? errno : 0;
}

static int prepare(int dir, const char *name)
{
    struct stat st;
    int fd = openat(dir, name, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return errno;
    int rc = fstat(fd, &st) == 0 ? format_restore(fd) : errno;
    if (rc == 0 && st.st_size > 0 && st.st_size < LENGTH_MIN && ftruncate(fd, LENGTH_MIN) != 0)
        rc = errno;
    close(fd);
    return rc;
}

static int zeros_write(int fd, off_t at, off_t n)
{
    while (n > 0) {
        ssize_t done = pwrite(fd, zeros, n < (off_t)sizeof zeros ? (size_t)n : sizeof zeros, at);
        if (done <= 0 && errno != EINTR)
            return done < 0 ? errno : ENOSPC;
        at += done > 0 ? done : 0;
        n -= done > 0 ? done : 0;
    }
    return 0;
}

/* Around the page cache where that can be: libraft writes so, too, and would have to drop each of its pages again. */
int posix_fallocate(int fd, off_t at, off_t n)
{
    int flags = fcntl(fd, F_GETFL), rc = EINVAL;
    if (flags >= 0 && fcntl(fd, F_SETFL, flags | O_DIRECT) == 0) {
        rc = zeros_write(fd, at, n);
        if (fcntl(fd, F_SETFL, flags) != 0)
            return errno;
    }
    return rc == EINVAL ? zeros_write(fd, at, n) : rc;
}

int raft_segments_written(const char *dir)
{
    int written = 0;
    DIR *d = opendir(dir);
    if (!d)
        return err_from_errno(errno);
    for (struct dirent *f = readdir(d); f; f = readdir(d)) {
        if (strncmp(f->d_name, "open-", 5) != 0)
            continue;
        int fd = openat(dirfd(d), f->d_name, O_RDONLY | O_CLOEXEC);
        written += fd < 0 || !is_blank(fd);
        if (fd >= 0)
            close(fd);
    }
    closedir(d);
    return written;
}

int raft_segments_prepare(const char *dir, struct err_detail *e)
{
    DIR *d = opendir(dir);
    if (!d)
        return err_set(e, err_from_errno(errno), "cannot open %s: %s", dir, strerror(errno));
    int rc = 0;
    for (struct dirent *f = readdir(d); f && rc == 0; f = readdir(d)) {
        int error = strncmp(f->d_name, "open-", 5) == 0 ? prepare(dirfd(d), f->d_name) : 0;
        if (error)
            rc = err_set(e, err_from_errno(error), "%s/%s: %s", dir, f->d_name, strerror(error));
    }
    closedir(d);
    return rc;
}
