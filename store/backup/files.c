#include "store/backup/files.h"

#include "store/backup/repository.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* A backup often shares its disk with the Raft log, whose syncs wait behind whatever the disk was given before. So it gets only this
 * much at a time, to write or to discard. */
enum { WRITE_PORTION = 256 << 10, REMOVE_PORTION = 4 << 20 };

static int failed(const char *name, struct err_detail *e)
{
    int rc = errno == ENOENT ? ERR_NOTFOUND : err_from_errno(errno);
    return err_set(e, rc, "%s: %s", name, strerror(errno));
}

static const char *path_of(const struct folder *dir, const char *name, const char *end, char path_r[FILE_PATH])
{
    ENSURE(snprintf(path_r, FILE_PATH, "%s%s%s", dir->path, name, end) < FILE_PATH);
    return path_r;
}

static int existing(struct repository *r, const char *path, struct err_detail *e)
{
    return repository_has(r, path) ? 0 : err_set(e, ERR_NOTFOUND, "%s: not found", path);
}

/* ---- files ---- */

int file_open(const struct folder *dir, const char *name, enum file_mode mode, struct file *f_r, struct err_detail *e)
{
    static const int flags[] = {
        [FILE_READ] = O_RDONLY, [FILE_WRITE] = O_RDWR | O_CREAT, [FILE_REPLACE] = O_RDWR | O_CREAT | O_EXCL};
    *f_r = (struct file){.fd = -1, .repository = dir->repository};
    path_of(dir, name, "", f_r->path);
    if (mode == FILE_REPLACE)
        file_remove(dir, name); /* left by a run that was cut short: its mode may be anything */
    if (dir->repository)
        return mode != FILE_READ || repository_size(dir->repository, f_r->path)
                   ? 0
                   : err_set(e, ERR_NOTFOUND, "%s: not found", f_r->path);
    f_r->fd = openat(dir->fd, name, flags[mode] | O_CLOEXEC, 0600);
    return f_r->fd < 0 ? failed(name, e) : 0;
}

void file_close(struct file *f)
{
    if (f->fd >= 0)
        close(f->fd);
    f->fd = -1;
}

/* An error that the kernel reports here is not reported again by the final sync. */
static int portion_flush(struct file *f, struct err_detail *e)
{
    if (f->unflushed < WRITE_PORTION)
        return 0;
    f->unflushed = 0;
    bool flushed = sync_file_range(f->fd, 0, 0, SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER) == 0;
    return flushed || errno == ENOSYS ? 0 : failed(f->path, e);
}

static int file_write(struct file *f, uint64_t at, struct slice s, struct err_detail *e)
{
    int rc = 0;
    if (f->repository) {
        ENSURE(repository_status(f->repository, 0, NULL) || at == repository_size(f->repository, f->path));
        return repository_append(f->repository, f->path, s, e);
    }
    while (s.n && rc == 0) {
        ssize_t n = pwrite(f->fd, s.p, slice_first(s, WRITE_PORTION - f->unflushed).n, (off_t)at);
        if (n < 0 && errno != EINTR)
            return failed(f->path, e);
        size_t written = n > 0 ? (size_t)n : 0;
        at += written;
        f->unflushed += written;
        s = slice_from(s, written);
        rc = portion_flush(f, e);
    }
    return rc;
}

int file_append(struct file *f, struct slice s, struct err_detail *e)
{
    if (f->repository)
        return repository_append(f->repository, f->path, s, e);
    off_t end = lseek(f->fd, 0, SEEK_END);
    return end < 0 ? failed(f->path, e) : file_write(f, (uint64_t)end, s, e);
}

int file_read_at(struct file *f, uint64_t at, void *out, size_t n, struct err_detail *e)
{
    if (f->repository)
        return repository_read(f->repository, f->path, at, out, n, e);
    for (uint8_t *to = out; n;) {
        ssize_t got = pread(f->fd, to, n, (off_t)at);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0)
            return err_set(e, ERR_CORRUPT, "%s: %s", f->path, got ? strerror(errno) : "file is truncated");
        to += got;
        at += (uint64_t)got;
        n -= (size_t)got;
    }
    return 0;
}

int file_settle(struct file *f, struct err_detail *e)
{
    if (f->repository)
        return 0;
    if (fdatasync(f->fd) != 0)
        return failed(f->path, e);
    posix_fadvise(f->fd, 0, 0, POSIX_FADV_DONTNEED);
    return 0;
}

static int rename_in(const struct folder *dir, const char *from, const char *to, const char *end, struct err_detail *e)
{
    char old[FILE_PATH], new[FILE_PATH];
    if (dir->repository)
        return repository_rename(dir->repository, path_of(dir, from, end, old), path_of(dir, to, end, new), e);
    return renameat(dir->fd, from, dir->fd, to) == 0 && fsync(dir->fd) == 0 ? 0 : failed(to, e);
}

int file_rename(const struct folder *dir, const char *from, const char *to, struct err_detail *e)
{
    return rename_in(dir, from, to, "", e);
}

int file_keep(const struct folder *dir, const char *name, struct slice s, struct err_detail *e)
{
    char part[FILE_PATH];
    struct file f;
    snprintf(part, sizeof part, "%s.part", name);
    int rc = file_open(dir, part, FILE_REPLACE, &f, e);
    if (rc == 0 && (rc = file_append(&f, s, e)) == 0)
        rc = file_settle(&f, e);
    file_close(&f);
    return rc ? rc : file_rename(dir, part, name, e);
}

uint64_t file_size(const struct folder *dir, const char *name)
{
    char path[FILE_PATH];
    struct stat st;
    if (dir->repository)
        return repository_size(dir->repository, path_of(dir, name, "", path));
    return fstatat(dir->fd, name, &st, 0) == 0 ? (uint64_t)st.st_size : 0;
}

int file_get(const struct folder *dir, const char *name, size_t max, struct buf *out, struct err_detail *e)
{
    struct file f;
    int rc = file_open(dir, name, FILE_READ, &f, e);
    if (rc)
        return rc;
    uint64_t size = file_size(dir, name);
    rc = size > max ? ERR_CORRUPT : file_read_at(&f, 0, buf_reserve(out, size), size, NULL);
    if (rc == 0)
        buf_commit(out, size);
    file_close(&f);
    return rc ? repository_status(dir->repository, err_set(e, rc, "%s: unreadable or corrupt", name), e) : 0;
}

/* A file that has another name, as in a copy of the backup made with hard links, keeps its contents. */
static bool local_remove(int dir, const char *name)
{
    struct stat st;
    int fd = openat(dir, name, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    int error = unlinkat(dir, name, 0) == 0 ? 0 : errno;
    if (fd >= 0 && fstat(fd, &st) == 0 && st.st_nlink == 0)
        while (st.st_size > REMOVE_PORTION && ftruncate(fd, st.st_size - REMOVE_PORTION) == 0)
            st.st_size -= REMOVE_PORTION;
    if (fd >= 0)
        close(fd);
    errno = error;
    return error == 0;
}

bool file_remove(const struct folder *dir, const char *name)
{
    char path[FILE_PATH];
    if (!dir->repository)
        return local_remove(dir->fd, name);
    bool was = file_size(dir, name) > 0;
    repository_remove(dir->repository, path_of(dir, name, "", path));
    return was;
}

/* ---- folders ---- */

int folder_open(const struct folder *parent, const char *name, bool make, struct folder *f_r, struct err_detail *e)
{
    *f_r = (struct folder){0};
    if (parent && parent->repository) {
        path_of(parent, name, "/", f_r->path);
        int rc = make ? 0 : existing(parent->repository, f_r->path, e);
        f_r->repository = rc ? NULL : parent->repository;
        return rc;
    }
    int at = parent ? parent->fd : AT_FDCWD;
    bool made = make && mkdirat(at, name, 0700) == 0;
    if (make && !made && errno != EEXIST)
        return failed(name, e);
    if ((f_r->fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0)
        return failed(name, e);
    f_r->local = true;
    int above = made ? openat(f_r->fd, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (above >= 0) {
        fsync(above);
        close(above);
    }
    return 0;
}

void folder_close(struct folder *f)
{
    if (f->local)
        close(f->fd);
    *f = (struct folder){0};
}

int folder_rename(const struct folder *parent, const char *from, const char *to, struct err_detail *e)
{
    return rename_in(parent, from, to, "/", e);
}

int folder_each(const struct folder *dir, void (*each)(void *arg, const char *name), void *arg, struct err_detail *e)
{
    if (dir->repository) {
        repository_each(dir->repository, dir->path, each, arg);
        return 0;
    }
    int fd = openat(dir->fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *d = fd < 0 ? NULL : fdopendir(fd);
    if (!d)
        return failed("cannot list directory", e);
    for (struct dirent *f = readdir(d); f; f = readdir(d))
        if (f->d_name[0] != '.')
            each(arg, f->d_name);
    closedir(d);
    return 0;
}

static void entry_remove(void *dir, const char *name)
{
    file_remove(dir, name);
}

int folder_drop(const struct folder *parent, const char *name, struct err_detail *e)
{
    struct folder dir;
    int rc = folder_open(parent, name, false, &dir, e);
    if (rc)
        return rc == ERR_NOTFOUND ? 0 : rc;
    rc = folder_each(&dir, entry_remove, &dir, e);
    folder_close(&dir);
    return rc || parent->repository ? rc : unlinkat(parent->fd, name, AT_REMOVEDIR) == 0 ? 0 : failed(name, e);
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
        rc = p->writes ? file_settle(&p->file, e) : 0;
        file_close(&p->file);
    }
    p->open = false;
    return rc;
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
    rc = file_open(p->dir, name, p->writes ? FILE_WRITE : FILE_READ, &p->file, e);
    p->open = rc == 0;
    p->number = number;
    return rc;
}

/* How many of n bytes from `at` lie in one piece. */
static size_t piece_part(uint64_t at, size_t n)
{
    return n < PIECE_MAX - at % PIECE_MAX ? n : PIECE_MAX - at % PIECE_MAX;
}

int pieces_write(struct pieces *p, uint64_t at, struct slice s, struct err_detail *e)
{
    while (s.n) {
        size_t n = piece_part(at, s.n);
        int rc = piece_open(p, (uint32_t)(at / PIECE_MAX), e);
        if (rc || (rc = file_write(&p->file, at % PIECE_MAX, slice_first(s, n), e)) != 0)
            return rc;
        at += n;
        s = slice_from(s, n);
    }
    return 0;
}

int pieces_read(struct pieces *p, uint64_t at, void *out, size_t n, struct err_detail *e)
{
    uint8_t *to = out;
    if (p->read)
        return p->read(p->arg, at, out, n, e);
    while (n) {
        size_t part = piece_part(at, n);
        int rc = piece_open(p, (uint32_t)(at / PIECE_MAX), e);
        if (rc || (rc = file_read_at(&p->file, at % PIECE_MAX, to, part, e)) != 0)
            return rc == ERR_NOTFOUND ? ERR_CORRUPT : rc;
        to += part;
        at += part;
        n -= part;
    }
    return 0;
}

uint64_t pieces_size(struct pieces *p)
{
    char name[64];
    uint64_t size = 0, last = PIECE_MAX;
    for (uint32_t i = 0; last == PIECE_MAX; i++) {
        piece_name(p, i, name, sizeof name);
        last = file_size(p->dir, name);
        size += last;
    }
    return size;
}

void pieces_remove(struct pieces *p)
{
    char name[64];
    pieces_close(p, NULL);
    for (uint32_t i = 0;; i++) {
        piece_name(p, i, name, sizeof name);
        if (!file_remove(p->dir, name))
            return;
    }
}

void pieces_rename(struct pieces *p, const char *to)
{
    char old[64], new[64];
    struct pieces target = {.dir = p->dir, .name = to};
    uint32_t i = 0;
    pieces_close(p, NULL);
    pieces_remove(&target);
    do {
        piece_name(p, i, old, sizeof old);
        piece_name(&target, i++, new, sizeof new);
    } while (file_rename(p->dir, old, new, NULL) == 0);
}
