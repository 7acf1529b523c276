#include "ctl/source/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { READ_MAX = 1 << 20, LINKS_MAX = 20, FRESH_S = 60 };

static int walk(int dir, const char *path, unsigned links);

/* One level of a path. A link's own target is read, and walked in the same way: it may have been replaced meanwhile. */
static int level_open(int dir, const char *name, unsigned links)
{
    char target[PATH_MAX];
    struct stat st;
    int fd = openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0 || !S_ISLNK(st.st_mode))
        return fd;
    ssize_t n = readlinkat(fd, "", target, sizeof target - 1);
    close(fd);
    if (n <= 0 || links == LINKS_MAX || (st.st_uid != 0 && st.st_uid != geteuid())) {
        errno = ELOOP;
        return -1;
    }
    target[n] = '\0';
    return walk(dir, target, links + 1);
}

static int walk(int dir, const char *path, unsigned links)
{
    int fd = openat(dir, path[0] == '/' ? "/" : ".", O_PATH | O_DIRECTORY | O_CLOEXEC);
    while (fd >= 0 && *(path += strspn(path, "/"))) {
        char level[NAME_MAX + 1];
        size_t n = strcspn(path, "/");
        int next = -1;
        if (slice_copy(level, sizeof level, slice_make(path, n)))
            next = level_open(fd, level, links);
        else
            errno = ENAMETOOLONG;
        int error = errno;
        close(fd);
        errno = error;
        fd = next;
        path += n;
    }
    return fd;
}

int path_open(const char *path, int flags)
{
    char again[40];
    int at = walk(AT_FDCWD, path, 0);
    if (at < 0)
        return -1;
    snprintf(again, sizeof again, "/proc/self/fd/%d", at);
    int fd = open(again, flags | O_CLOEXEC), error = errno;
    close(at);
    errno = error;
    return fd;
}

int folder_open(int dir, const char *path)
{
    int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    while (fd >= 0 && *path) {
        char level[NAME_MAX + 1];
        size_t n = strcspn(path, "/");
        if (!slice_copy(level, sizeof level, slice_make(path, n))) {
            close(fd);
            errno = ENAMETOOLONG;
            return -1;
        }
        path += n + (path[n] == '/');
        int next = openat(fd, level, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC), error = errno;
        close(fd);
        errno = error;
        fd = next;
    }
    return fd;
}

static int by_name(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;
    return strcmp(x->name, y->name);
}

static void entry_add(struct listing *l, DIR *d, const struct dirent *e)
{
    struct stat st;
    unsigned char type = e->d_type;
    if (type == DT_UNKNOWN && fstatat(dirfd(d), e->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0)
        type = (unsigned char)IFTODT(st.st_mode);
    ARRAY_GROW(l->at, l->n, l->cap, 32);
    l->at[l->n++] = (struct entry){.name = arena_str(&l->names, slice_str(e->d_name)), .type = type};
}

int listing_read(int dir, const char *path, struct listing *listing_r)
{
    *listing_r = (struct listing){0};
    int fd = folder_open(dir, path);
    DIR *d = fd >= 0 ? fdopendir(fd) : NULL;
    int error = errno;
    if (!d) {
        if (fd >= 0)
            close(fd);
        return error;
    }
    const struct dirent *e;
    for (errno = 0; (e = readdir(d)) != NULL; errno = 0)
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
            entry_add(listing_r, d, e);
    error = errno;
    closedir(d);
    if (listing_r->n)
        qsort(listing_r->at, listing_r->n, sizeof *listing_r->at, by_name);
    return error;
}

void listing_close(struct listing *l)
{
    mem_free(l->at);
    arena_close(&l->names);
    *l = (struct listing){0};
}

const struct entry *listing_find(const struct listing *l, const char *name)
{
    const struct entry key = {.name = name};
    return l->n ? bsearch(&key, l->at, l->n, sizeof *l->at, by_name) : NULL;
}

bool listing_has_directory(const struct listing *l, const char *name)
{
    const struct entry *e = listing_find(l, name);
    return e && e->type == DT_DIR;
}

static int open_error(int error)
{
    if (error == ENOENT)
        return ERR_NOTFOUND;
    return error == ELOOP || error == ENOTDIR || error == EACCES || error == ENXIO ? ERR_DENIED : ERR_IO;
}

static int regular_open(int dir, const char *name)
{
    struct stat st;
    int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0)
        return open_error(errno);
    if (fstat(fd, &st) == 0 && S_ISREG(st.st_mode))
        return fd;
    close(fd);
    return ERR_DENIED;
}

int file_open(int dir, const char *path)
{
    const char *slash = strrchr(path, '/');
    if (!slash)
        return regular_open(dir, path);
    AUTO_FREE char *above = mem_strndup(slice_make(path, (size_t)(slash - path)));
    int parent = folder_open(dir, above);
    int fd = parent < 0 ? open_error(errno) : regular_open(parent, slash + 1);
    if (parent >= 0)
        close(parent);
    return fd;
}

static int all_read(int fd, uint64_t size, uint64_t max, struct buf *out)
{
    for (uint64_t n = 0;;) {
        size_t want = n < size ? (size_t)(size - n) + 1 : n == size ? 1 : READ_MAX;
        ssize_t got = read(fd, buf_reserve(out, want), want);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0)
            return got < 0 ? ERR_IO : 0;
        buf_commit(out, (size_t)got);
        if ((n += (uint64_t)got) > max)
            return ERR_TOOBIG;
    }
}

static struct file_times times_of(int fd, const struct stat *st)
{
    struct statx x;
    bool has_birth =
        statx(fd, "", AT_EMPTY_PATH, STATX_BTIME, &x) == 0 && (x.stx_mask & STATX_BTIME) && x.stx_btime.tv_sec;
    int64_t created = has_birth ? x.stx_btime.tv_sec : st->st_ctime;
    int64_t modified = st->st_mtime > 0 && st->st_mtime < INT64_MAX / 1000 ? st->st_mtime : 0;
    return (struct file_times){.modified_ms = modified * 1000,
                               .changed_ms = st->st_ctime * 1000 + st->st_ctim.tv_nsec / 1000000,
                               .is_fresh = llabs(modified - created) <= FRESH_S};
}

int file_read(int dir, const char *path, uint64_t max, struct buf *out, struct file_times *times_r)
{
    struct stat st;
    int fd = file_open(dir, path), rc;
    if (fd < 0)
        return fd;
    if (fstat(fd, &st) != 0)
        rc = ERR_IO;
    else if ((uint64_t)st.st_size > max)
        rc = ERR_TOOBIG;
    else
        rc = all_read(fd, (uint64_t)st.st_size, max, out);
    if (rc == 0 && times_r)
        *times_r = times_of(fd, &st);
    close(fd);
    return rc;
}
