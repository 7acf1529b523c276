#include "store/bodies/segment.h"

#include "base/buf.h"
#include "base/log.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

enum { OPEN_MAX_FILES = 256, NAME_SIZE = 24, TMPFS_RESERVED_MAX = 32 << 20 };

static void name_of(uint32_t number, char *out)
{
    snprintf(out, NAME_SIZE, "%08u.seg", number);
}

static bool number_of(const char *name, uint32_t *number_r)
{
    char *rest;
    errno = 0;
    unsigned long v = strtoul(name, &rest, 10);
    char again[NAME_SIZE];
    if (errno || v == 0 || v > UINT32_MAX - 1)
        return false;
    name_of((uint32_t)v, again);
    *number_r = (uint32_t)v;
    return strcmp(again, name) == 0;
}

/* A body that was coming in when the node died. */
static bool is_unfinished(const char *name)
{
    size_t n = strlen(name);
    return n > 5 && strcmp(name + n - 5, ".part") == 0;
}

static void opened(struct segment_set *set, struct segment *s)
{
    list_append(&set->opened, &s->opened);
    set->opened_n++;
}

static void file_close(struct segment_set *set, struct segment *s)
{
    if (s->fd < 0)
        return;
    close(s->fd);
    s->fd = -1;
    list_remove(&s->opened);
    set->opened_n--;
}

/* Behind the others. */
static struct segment *append(struct segment_set *set, uint32_t number, int fd, uint64_t end)
{
    ARRAY_GROW(set->items, set->n, set->cap, 16);
    struct segment *s = mem_zalloc(sizeof *s);
    s->number = number;
    s->fd = fd;
    atomic_init(&s->end, end);
    list_init(&s->opened);
    if (fd >= 0)
        opened(set, s);
    if (number >= SEGMENT_LONE) {
        set->lone++;
        set->lone_bytes += end;
    }
    set->items[set->n++] = s;
    return s;
}

static struct segment *add(struct segment_set *set, uint32_t number, int fd, uint64_t end)
{
    struct segment *s = append(set, number, fd, end);
    size_t i = set->n - 1;
    for (; i > 0 && set->items[i - 1]->number > number; i--)
        set->items[i] = set->items[i - 1];
    set->items[i] = s;
    return s;
}

static int by_number(const void *a, const void *b)
{
    const struct segment *x = *(struct segment *const *)a, *y = *(struct segment *const *)b;
    return x->number < y->number ? -1 : x->number > y->number;
}

int segments_open(struct segment_set *set, const char *dir, bool no_sync, struct err_detail *e)
{
    *set = (struct segment_set){.dir = mem_strdup(dir), .no_sync = no_sync};
    pthread_mutex_init(&set->lock, NULL);
    list_init(&set->opened);
    set->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (set->dir_fd < 0)
        return err_set(e, err_from_errno(errno), "open %s: %s", dir, strerror(errno));
    DIR *d = opendir(dir);
    if (!d)
        return err_set(e, err_from_errno(errno), "read %s: %s", dir, strerror(errno));
    int err = 0;
    struct dirent *entry;
    while (!err && (errno = 0, entry = readdir(d))) {
        uint32_t number;
        struct stat st;
        if (is_unfinished(entry->d_name))
            unlinkat(set->dir_fd, entry->d_name, 0);
        if (!number_of(entry->d_name, &number))
            continue;
        if (fstatat(set->dir_fd, entry->d_name, &st, 0) != 0)
            err = err_set(e, err_from_errno(errno), "stat %s/%s: %s", dir, entry->d_name, strerror(errno));
        else
            append(set, number, -1, (uint64_t)st.st_size);
    }
    if (set->n)
        qsort(set->items, set->n, sizeof(*set->items), by_number);
    if (!err && errno)
        err = err_set(e, err_from_errno(errno), "read %s: %s", dir, strerror(errno));
    closedir(d);
    return err;
}

void segments_close(struct segment_set *set)
{
    if (!set->dir)
        return;
    for (size_t i = 0; i < set->n; i++) {
        ENSURE(set->items[i]->refs == 0);
        file_close(set, set->items[i]);
        mem_free(set->items[i]);
    }
    if (set->dir_fd >= 0)
        close(set->dir_fd);
    mem_free(set->items);
    mem_free(set->dir);
    pthread_mutex_destroy(&set->lock);
    *set = (struct segment_set){0};
}

/* Position of the first number >= the given one. */
static size_t lower(const struct segment_set *set, uint32_t number)
{
    size_t from = 0, to = set->n;
    while (from < to) {
        size_t mid = from + (to - from) / 2;
        if (set->items[mid]->number < number)
            from = mid + 1;
        else
            to = mid;
    }
    return from;
}

uint32_t segments_last(struct segment_set *set, uint32_t below)
{
    pthread_mutex_lock(&set->lock);
    size_t i = lower(set, below);
    uint32_t number = i ? set->items[i - 1]->number : 0;
    pthread_mutex_unlock(&set->lock);
    return number;
}

uint32_t segments_next(struct segment_set *set, uint32_t from)
{
    uint64_t end;
    return segments_next_end(set, from, &end);
}

uint32_t segments_next_end(struct segment_set *set, uint32_t from, uint64_t *end_r)
{
    pthread_mutex_lock(&set->lock);
    size_t i = lower(set, from);
    uint32_t number = i < set->n ? set->items[i]->number : 0;
    *end_r = number ? atomic_load(&set->items[i]->end) : 0;
    pthread_mutex_unlock(&set->lock);
    return number;
}

void segments_total(struct segment_set *set, uint64_t *n_r, uint64_t *bytes_r)
{
    pthread_mutex_lock(&set->lock);
    *n_r = set->n;
    *bytes_r = set->lone_bytes;
    for (size_t i = 0; i < set->n - set->lone; i++)
        *bytes_r += atomic_load(&set->items[i]->end);
    pthread_mutex_unlock(&set->lock);
}

static void close_some(struct segment_set *set)
{
    LIST_EACH_OF(struct segment, s, &set->opened, opened) {
        if (set->opened_n <= OPEN_MAX_FILES)
            return;
        if (!s->refs)
            file_close(set, s);
    }
}

int segment_hold(struct segment_set *set, uint32_t number, struct segment **s_r)
{
    int err = ERR_NOTFOUND;
    pthread_mutex_lock(&set->lock);
    size_t i = lower(set, number);
    if (i < set->n && set->items[i]->number == number) {
        struct segment *s = set->items[i];
        err = 0;
        if (s->fd < 0) {
            char name[NAME_SIZE];
            name_of(number, name);
            s->fd = openat(set->dir_fd, name, O_RDWR | O_CLOEXEC);
            err = s->fd < 0 ? err_from_errno(errno) : 0;
            if (!err)
                opened(set, s);
        }
        if (!err) {
            list_remove(&s->opened);
            list_append(&set->opened, &s->opened);
            s->refs++;
            *s_r = s;
            close_some(set);
        }
    }
    pthread_mutex_unlock(&set->lock);
    return err;
}

static void segment_free(struct segment_set *set, struct segment *s)
{
    file_close(set, s);
    mem_free(s);
}

void segment_release(struct segment_set *set, struct segment **s)
{
    if (!*s)
        return;
    pthread_mutex_lock(&set->lock);
    if (--(*s)->refs == 0 && (*s)->removed)
        segment_free(set, *s);
    pthread_mutex_unlock(&set->lock);
    *s = NULL;
}

void segment_header_make(uint32_t number, uint8_t out[SEGMENT_HEADER_SIZE])
{
    memset(out, 0, SEGMENT_HEADER_SIZE);
    put_le32(out, SEGMENT_MAGIC);
    put_le32(out + 4, SEGMENT_VERSION);
    put_le64(out + 8, number);
    put_le64(out + 24, checksum64(slice_make(out, 24)));
}

static int file_prepare(const struct segment_set *set, int fd, uint32_t number, uint64_t bytes)
{
    /* On tmpfs a reservation allocates memory, which for a whole segment can take longer than a write may wait. */
    struct statfs fs;
    if (bytes > TMPFS_RESERVED_MAX && fstatfs(fd, &fs) == 0 && fs.f_type == TMPFS_MAGIC)
        bytes = TMPFS_RESERVED_MAX;
    /* Reserved blocks lie past the end of the file, so a crash leaves no zeros to be told from records. Where there is
     * no room for all of it, or the file system cannot reserve, the writes themselves will tell. */
    if (fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)bytes) != 0 && errno == ENOSPC && ftruncate(fd, 0) != 0)
        return err_from_errno(errno);
    uint8_t header[SEGMENT_HEADER_SIZE];
    segment_header_make(number, header);
    errno = 0;
    if (pwrite(fd, header, sizeof header, 0) != (ssize_t)sizeof header)
        return errno && errno != EFBIG ? err_from_errno(errno) : ERR_NOSPACE;
    if (!set->no_sync && (fsync(fd) != 0 || fsync(set->dir_fd) != 0))
        return ERR_IO;
    return 0;
}

int segment_create(struct segment_set *set, uint32_t number, uint64_t bytes, struct segment **s_r)
{
    char name[NAME_SIZE];
    name_of(number, name);
    int fd = openat(set->dir_fd, name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return err_from_errno(errno);
    int err = file_prepare(set, fd, number, bytes);
    if (err) {
        close(fd);
        unlinkat(set->dir_fd, name, 0);
        return err;
    }
    pthread_mutex_lock(&set->lock);
    struct segment *s = add(set, number, fd, SEGMENT_HEADER_SIZE);
    s->refs = 1;
    close_some(set);
    pthread_mutex_unlock(&set->lock);
    *s_r = s;
    return 0;
}

int segment_adopt(struct segment_set *set, const char *name, uint32_t number, uint64_t end)
{
    char as[NAME_SIZE];
    name_of(number, as);
    if (renameat(set->dir_fd, name, set->dir_fd, as) != 0)
        return err_from_errno(errno);
    pthread_mutex_lock(&set->lock);
    add(set, number, -1, end);
    pthread_mutex_unlock(&set->lock);
    return 0;
}

int segments_sync(struct segment_set *set)
{
    return set->no_sync || fsync(set->dir_fd) == 0 ? 0 : ERR_IO;
}

uint64_t segment_remove(struct segment_set *set, uint32_t number)
{
    uint64_t freed = 0;
    char name[NAME_SIZE];
    name_of(number, name);
    if (unlinkat(set->dir_fd, name, 0) != 0 && errno != ENOENT) {
        log_event(LOG_WARN, "segment not removed", LOG_S("file", name), LOG_S("why", strerror(errno)));
        return 0;
    }
    pthread_mutex_lock(&set->lock);
    size_t i = lower(set, number);
    if (i < set->n && set->items[i]->number == number) {
        struct segment *s = set->items[i];
        freed = atomic_load(&s->end);
        memmove(&set->items[i], &set->items[i + 1], (set->n - i - 1) * sizeof(*set->items));
        set->n--;
        if (number >= SEGMENT_LONE) {
            set->lone--;
            set->lone_bytes -= freed;
        }
        s->removed = true;
        if (!s->refs)
            segment_free(set, s);
    }
    pthread_mutex_unlock(&set->lock);
    return freed;
}

int segment_open_direct(struct segment_set *set, const struct segment *s)
{
    char name[NAME_SIZE];
    name_of(s->number, name);
    return openat(set->dir_fd, name, O_WRONLY | O_DIRECT | O_CLOEXEC);
}

int segment_open_uncached(int dir_fd, uint32_t number)
{
    char name[NAME_SIZE];
    name_of(number, name);
    int fd = openat(dir_fd, name, O_RDONLY | O_DIRECT | O_CLOEXEC);
    return fd < 0 && errno == EINVAL ? openat(dir_fd, name, O_RDONLY | O_CLOEXEC) : fd;
}

int file_write_error(int value)
{
    return value == ENOSPC || value == EDQUOT || value == EFBIG ? ERR_NOSPACE : ERR_IO;
}

int file_put(int fd, struct slice bytes, uint64_t offset)
{
    while (bytes.n > 0) {
        ssize_t done = pwrite(fd, bytes.p, bytes.n, (off_t)offset);
        if (done < 0 && errno == EINTR)
            continue;
        if (done <= 0)
            return done < 0 ? file_write_error(errno) : ERR_NOSPACE;
        offset += (uint64_t)done;
        bytes = slice_from(bytes, (size_t)done);
    }
    return 0;
}

int segment_header_check(int fd, uint32_t number)
{
    uint8_t header[SEGMENT_HEADER_SIZE];
    if (file_read(fd, header, sizeof header, 0) || get_le32(header) != SEGMENT_MAGIC ||
        get_le64(header + 24) != checksum64(slice_make(header, 24)) || get_le64(header + 8) != number)
        return ERR_CORRUPT;
    return get_le32(header + 4) == SEGMENT_VERSION ? 0 : ERR_VERSION;
}
