#include "store/backup/files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

static int failed(const char *name, struct err_detail *e)
{
    int rc = errno == ENOENT ? ERR_NOTFOUND : err_from_errno(errno);
    return err_set(e, rc, "%s: %s", name, strerror(errno));
}

int folder_open(int parent, const char *name, bool make, struct err_detail *e)
{
    bool made = make && mkdirat(parent, name, 0700) == 0;
    if (make && !made && errno != EEXIST)
        return failed(name, e);
    int fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return failed(name, e);
    int above = made ? openat(fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (above >= 0) {
        fsync(above);
        close(above);
    }
    return fd;
}

int file_make(int dir, const char *name, struct err_detail *e)
{
    unlinkat(dir, name, 0); /* left by a run that was cut short: its mode may be anything */
    int fd = openat(dir, name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    return fd < 0 ? failed(name, e) : fd;
}

int file_append(int fd, struct slice s)
{
    while (s.n) {
        ssize_t n = write(fd, s.p, s.n);
        if (n < 0 && errno != EINTR)
            return err_from_errno(errno);
        s = slice_from(s, n > 0 ? (size_t)n : 0);
    }
    sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE);
    return 0;
}

int file_settle(int fd)
{
    if (fdatasync(fd) != 0)
        return err_from_errno(errno);
    posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    return 0;
}

int file_rename(int dir, const char *from, const char *to, struct err_detail *e)
{
    return renameat(dir, from, dir, to) == 0 && fsync(dir) == 0 ? 0 : failed(to, e);
}

int file_keep(int dir, const char *name, struct slice s, struct err_detail *e)
{
    char part[64];
    snprintf(part, sizeof part, "%s.part", name);
    int fd = file_make(dir, part, e);
    if (fd < 0)
        return fd;
    int rc = file_append(fd, s);
    if (rc == 0)
        rc = file_settle(fd);
    close(fd);
    return rc ? err_set(e, rc, "%s: %s", name, err_text(rc)) : file_rename(dir, part, name, e);
}

int file_get(int dir, const char *name, size_t max, struct buf *out, struct err_detail *e)
{
    struct stat st;
    int fd = openat(dir, name, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return failed(name, e);
    int rc = fstat(fd, &st) == 0 && (uint64_t)st.st_size <= max ? 0 : ERR_CORRUPT;
    for (size_t left = rc ? 0 : (size_t)st.st_size; left && rc == 0;) {
        ssize_t n = read(fd, buf_reserve(out, left), left);
        if (n > 0)
            buf_commit(out, (size_t)n);
        else if (n == 0 || errno != EINTR)
            rc = ERR_CORRUPT;
        left -= n > 0 ? (size_t)n : 0;
    }
    close(fd);
    return rc ? err_set(e, rc, "%s: unreadable or corrupt", name) : 0;
}

int folder_each(int dir, void (*each)(void *arg, const char *name), void *arg, struct err_detail *e)
{
    int fd = openat(dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *d = fd < 0 ? NULL : fdopendir(fd);
    if (!d)
        return failed("cannot list directory", e);
    for (struct dirent *f = readdir(d); f; f = readdir(d))
        if (f->d_name[0] != '.')
            each(arg, f->d_name);
    closedir(d);
    return 0;
}

static void file_remove(void *dir, const char *name)
{
    unlinkat(*(int *)dir, name, 0);
}

int folder_drop(int parent, const char *name, struct err_detail *e)
{
    int dir = folder_open(parent, name, false, e);
    if (dir < 0)
        return dir == ERR_NOTFOUND ? 0 : dir;
    int rc = folder_each(dir, file_remove, &dir, e);
    close(dir);
    return rc ? rc : unlinkat(parent, name, AT_REMOVEDIR) == 0 ? 0 : failed(name, e);
}

/* ---- pieces ---- */

static void piece_name(const struct pieces *p, uint32_t number, char *out, size_t n)
{
    snprintf(out, n, "%s.%04u", p->name, number);
}

int pieces_close(struct pieces *p, struct err_detail *e)
{
    int rc = 0;
    if (p->open) {
        rc = p->writes ? file_settle(p->fd) : 0;
        close(p->fd);
    }
    p->open = false;
    return rc ? err_set(e, rc, "%s: %s", p->name, err_text(rc)) : 0;
}

static int piece_open(struct pieces *p, uint32_t number, struct err_detail *e)
{
    char name[64];
    if (p->open && p->number == number)
        return 0;
    int rc = pieces_close(p, e);
    if (rc)
        return rc;
    piece_name(p, number, name, sizeof name);
    p->fd = openat(p->dir, name, p->writes ? O_RDWR | O_CREAT | O_CLOEXEC : O_RDONLY | O_CLOEXEC, 0600);
    p->open = p->fd >= 0;
    p->number = number;
    return p->open ? 0 : failed(name, e);
}

int pieces_write(struct pieces *p, uint64_t at, struct slice s, struct err_detail *e)
{
    while (s.n) {
        int rc = piece_open(p, (uint32_t)(at / PIECE_MAX), e);
        if (rc)
            return rc;
        ssize_t n = pwrite(p->fd, s.p, s.n < PIECE_MAX - at % PIECE_MAX ? s.n : PIECE_MAX - at % PIECE_MAX,
                           (off_t)(at % PIECE_MAX));
        if (n < 0 && errno != EINTR)
            return failed(p->name, e);
        at += n > 0 ? (uint64_t)n : 0;
        s = slice_from(s, n > 0 ? (size_t)n : 0);
    }
    return 0;
}

int pieces_read(struct pieces *p, uint64_t at, void *out, size_t n, struct err_detail *e)
{
    uint8_t *to = out;
    while (n) {
        int rc = piece_open(p, (uint32_t)(at / PIECE_MAX), e);
        if (rc)
            return rc == ERR_NOTFOUND ? ERR_CORRUPT : rc;
        ssize_t got =
            pread(p->fd, to, n < PIECE_MAX - at % PIECE_MAX ? n : PIECE_MAX - at % PIECE_MAX, (off_t)(at % PIECE_MAX));
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0)
            return err_set(e, ERR_CORRUPT, "%s.%04u: %s", p->name, p->number,
                           got ? strerror(errno) : "file is truncated");
        to += got;
        at += (uint64_t)got;
        n -= (size_t)got;
    }
    return 0;
}

uint64_t pieces_size(struct pieces *p)
{
    char name[64];
    struct stat st = {.st_size = PIECE_MAX};
    uint64_t size = 0;
    for (uint32_t i = 0; st.st_size == PIECE_MAX; i++) {
        piece_name(p, i, name, sizeof name);
        if (fstatat(p->dir, name, &st, 0) != 0)
            break;
        size += (uint64_t)st.st_size;
    }
    return size;
}

void pieces_remove(struct pieces *p)
{
    char name[64];
    pieces_close(p, NULL);
    for (uint32_t i = 0;; i++) {
        piece_name(p, i, name, sizeof name);
        if (unlinkat(p->dir, name, 0) != 0)
            return;
    }
}
