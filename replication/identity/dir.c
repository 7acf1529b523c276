/* DIR/node (0700) and its files (0600). */
#include "base/buf.h"
#include "base/file.h"
#include "base/hash.h"
#include "base/mem.h"
#include "replication/identity/internal.h"
#include "replication/node_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { FILE_MAX = 64 * 1024 };

int identity_dir_open(const char *data_dir, bool make, struct err_detail *e)
{
    char path[4096];
    if (snprintf(path, sizeof(path), "%s/node", data_dir) >= (int)sizeof(path))
        return err_set(e, ERR_INVALID, "data directory: path too long");
    if (make && mkdir(data_dir, 0700) != 0 && errno != EEXIST)
        return err_set(e, err_from_errno(errno), "%s: %s", data_dir, strerror(errno));
    if (make && mkdir(path, 0700) != 0 && errno != EEXIST)
        return err_set(e, err_from_errno(errno), "%s: %s", path, strerror(errno));
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return err_set(e, err_from_errno(errno), "%s: %s", path, strerror(errno));
    int error = make ? file_sync_directory(data_dir) : 0; /* the entry of node/ in the data folder must last too */
    if (error) {
        close(fd);
        return err_set(e, err_from_errno(error), "%s: %s", data_dir, strerror(error));
    }
    return fd;
}

int identity_dir_write(int dir, const char *name, struct slice s, struct err_detail *e)
{
    char tmp[64];
    snprintf(tmp, sizeof(tmp), ".%s.tmp", name);
    int error = file_replace_at(dir, tmp, dir, name, s, FILE_DURABLE);
    return error ? err_set(e, err_from_errno(error), "node/%s: %s", name, strerror(error)) : 0;
}

int identity_dir_overwrite(int dir, const char *name, struct slice s, struct err_detail *e)
{
    int fd = openat(dir, name, O_WRONLY | O_CLOEXEC);
    if (fd < 0)
        return err_set(e, err_from_errno(errno), "node/%s: %s", name, strerror(errno));
    int error = file_write_all(fd, s);
    if (!error && (fsync(fd) != 0 || ftruncate(fd, (off_t)s.n) != 0 || fsync(fd) != 0))
        error = errno;
    close(fd);
    return error ? err_set(e, err_from_errno(error), "node/%s: %s", name, strerror(error)) : 0;
}

int identity_dir_read(int dir, const char *name, char **text_r, struct err_detail *e)
{
    int fd = openat(dir, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return err_set(e, errno == ENOENT ? ERR_NOTFOUND : err_from_errno(errno), "node/%s: %s", name, strerror(errno));
    char *text = mem_alloc(FILE_MAX + 1);
    size_t n = 0;
    ssize_t got;
    while (n < FILE_MAX && (got = read(fd, text + n, FILE_MAX - n)) != 0) {
        if (got < 0 && errno != EINTR)
            break;
        n += got > 0 ? (size_t)got : 0;
    }
    close(fd);
    text[n] = 0;
    if (n == FILE_MAX || memchr(text, 0, n)) {
        mem_free(text);
        return err_set(e, ERR_CORRUPT, "node/%s: the file is corrupt", name);
    }
    *text_r = text;
    return 0;
}

bool identity_hex_read(struct slice s, uint64_t *v_r)
{
    uint8_t raw[8];
    if (s.n != 16 || hex_decode(s, raw, sizeof(raw)) != 0)
        return false;
    *v_r = get_be64(raw);
    return true;
}

int node_file_replace(const char *data_dir, const char *name, struct slice text, struct err_detail *e)
{
    int dir = identity_dir_open(data_dir, false, e);
    if (dir < 0)
        return dir;
    int rc = identity_dir_write(dir, name, text, e);
    close(dir);
    return rc;
}
