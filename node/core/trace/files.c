#include "node/core/trace/files.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/order.h"
#include "node/core/trace/filter.h"
#include "node/core/trace/note.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

[[gnu::nonstring]] static const uint8_t mark[SLOT_MARK_N] = "MTRACE01";
enum { PATH_N = 4200, DAY_S = 24 * 60 * 60 };

struct files {
    char *folder, *name;
    uint64_t bytes;
    unsigned days;
    unsigned number; /* of the file; 0: none yet */
    int fd;          /* -1: none is open */
    unsigned slot, slots;
    int64_t begun_ms;     /* the file's first note */
    size_t used, written; /* octets of data */
    unsigned waiting, lost;
    int64_t first_ms, last_ms; /* of the slot */
    uint8_t data[SLOT_DATA];
    struct filter filter;
};

static void path_of(char out[PATH_N], const char *folder, const char *name, unsigned number)
{
    snprintf(out, PATH_N, "%s/%s.%08u", folder, name, number);
}

/* ---- which there are ---- */

struct numbers {
    unsigned *list; /* ascending */
    size_t n;
};

static unsigned number_of(const char *file, const char *name)
{
    size_t n = strlen(name);
    uint64_t number;
    if (strncmp(file, name, n) != 0 || file[n] != '.' || slice_u64(slice_str(file + n + 1), 99999999, &number))
        return 0;
    return (unsigned)number;
}

static struct numbers numbers_read(const char *folder, const char *name)
{
    struct numbers all = {0};
    size_t cap = 0;
    DIR *d = opendir(folder);
    for (struct dirent *e; d && (e = readdir(d));) {
        unsigned number = number_of(e->d_name, name);
        if (number == 0)
            continue;
        if (all.n == cap)
            all.list = mem_realloc(all.list, (cap = 2 * cap + 16) * sizeof *all.list);
        all.list[all.n++] = number;
    }
    if (d)
        closedir(d);
    if (all.n)
        qsort(all.list, all.n, sizeof *all.list, order_u32);
    return all;
}

/* ---- writing ---- */

static void file_close(struct files *f)
{
    if (f->fd >= 0)
        close(f->fd);
    f->fd = -1;
}

static void slot_begin(struct files *f)
{
    memcpy(f->data, mark, sizeof mark);
    memset(&f->filter, 0, sizeof f->filter);
    f->used = sizeof mark;
    f->written = f->waiting = 0;
    f->first_ms = INT64_MAX;
    f->last_ms = 0;
}

/* When its first note is from; 0: it has none. */
static int64_t begun_read(int fd)
{
    uint8_t b[SLOT_MARK_N + NOTE_MAX];
    struct note_view v;
    ssize_t n = pread(fd, b, sizeof b, 0);
    struct slice notes = slice_from(slice_make(b, n > 0 ? (size_t)n : 0), SLOT_MARK_N);
    return note_read(&notes, &v) ? v.time_ms : 0;
}

static void file_open(struct files *f, unsigned number)
{
    char path[PATH_N];
    struct stat st;
    path_of(path, f->folder, f->name, number);
    file_close(f);
    f->fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    f->number = number;
    /* The process may have ended in the middle of its last slot. */
    f->slot = f->fd >= 0 && fstat(f->fd, &st) == 0 ? (unsigned)((st.st_size + SLOT_SIZE - 1) / SLOT_SIZE) : 0;
    f->begun_ms = f->fd >= 0 ? begun_read(f->fd) : 0;
}

struct files *files_open(const char *folder, const char *name, uint64_t bytes)
{
    struct files *f = mem_zalloc(sizeof *f);
    f->folder = mem_strdup(folder);
    f->name = mem_strdup(name);
    f->bytes = bytes;
    f->days = FILES_DAYS_MAX;
    f->fd = -1;
    f->slots = (unsigned)(bytes / FILES_SHARE / SLOT_SIZE);
    if (f->slots < FILE_SLOTS_MIN)
        f->slots = FILE_SLOTS_MIN;
    mkdir(folder, 0700);
    struct numbers all = numbers_read(folder, name);
    f->number = all.n ? all.list[all.n - 1] : 0;
    mem_free(all.list);
    slot_begin(f);
    return f;
}

static bool write_at(const struct files *f, const void *p, size_t n, size_t at)
{
    off_t slot = (off_t)f->slot * SLOT_SIZE;
    return f->fd >= 0 && pwrite(f->fd, p, n, slot + (off_t)at) == (ssize_t)n;
}

/* A file that is full, or a day old, gives way to the next one. */
static void file_ready(struct files *f)
{
    if (f->written > 0)
        return;
    if (f->fd < 0)
        file_open(f, f->number ? f->number : 1);
    if (f->slot >= f->slots || (f->begun_ms && f->first_ms - f->begun_ms >= FILE_MS)) {
        file_open(f, f->number + 1);
        files_prune(f, f->days, 0); /* by size only */
    }
    if (f->begun_ms == 0)
        f->begun_ms = f->first_ms;
}

static void data_write(struct files *f)
{
    if (f->waiting == 0)
        return;
    file_ready(f);
    if (write_at(f, f->data + f->written, f->used - f->written, f->written)) {
        f->written = f->used;
    } else { /* of a full disk, mostly: what comes later may find room */
        f->lost += f->waiting;
        f->used = f->written ? f->written : sizeof mark;
        if (f->written == 0)
            file_close(f);
    }
    f->waiting = 0;
}

static void slot_end(struct files *f)
{
    data_write(f);
    if (f->written > 0) {
        filter_end(&f->filter, f->first_ms, f->last_ms);
        (void)write_at(f, f->filter.b, sizeof f->filter.b, SLOT_DATA); /* without it all of the slot is read */
        f->slot++;
    }
    slot_begin(f);
}

static void keys_note(struct files *f, struct slice note)
{
    struct note_view v;
    struct note_field field;
    uint64_t keys[NOTE_KEYS_MAX];
    if (!note_read(&note, &v))
        return;
    while (note_field_next(&v.fields, &field))
        for (unsigned i = 0, n = note_field_keys(&field, keys); i < n; i++)
            filter_add(&f->filter, keys[i]);
}

void files_add(struct files *f, struct slice note, int64_t time_ms)
{
    if (note.n > SLOT_DATA - f->used)
        slot_end(f);
    memcpy(f->data + f->used, note.p, note.n);
    f->used += note.n;
    f->waiting++;
    f->first_ms = time_ms < f->first_ms ? time_ms : f->first_ms;
    f->last_ms = time_ms > f->last_ms ? time_ms : f->last_ms;
    keys_note(f, note);
}

unsigned files_write(struct files *f)
{
    data_write(f);
    unsigned lost = f->lost;
    f->lost = 0;
    return lost;
}

bool files_sync(struct files *f)
{
    return f->fd >= 0 && fdatasync(f->fd) == 0 && file_sync_directory(f->folder) == 0;
}

/* The modification time is by this machine's clock, which may have been behind the cluster's time in the notes. */
static int64_t last_write_ms(const char *path, const struct stat *st)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    int64_t begun_ms = fd >= 0 ? begun_read(fd) : 0, modified_ms = (st->st_mtime + 1) * INT64_C(1000);
    if (fd >= 0)
        close(fd);
    return modified_ms >= begun_ms ? modified_ms : begun_ms + FILE_MS;
}

void files_prune(struct files *f, unsigned days, int64_t now_ms)
{
    struct numbers all = numbers_read(f->folder, f->name);
    uint64_t sum = 0;
    char path[PATH_N];
    struct stat st;
    f->days = days;
    if (f->fd >= 0 && f->begun_ms && now_ms - f->begun_ms >= FILE_MS) { /* what comes next goes into another one */
        slot_end(f);
        file_close(f);
    }
    if (days == 0) { /* the present one, too */
        file_close(f);
        slot_begin(f);
    }
    for (size_t i = all.n; i-- > 0;) {
        path_of(path, f->folder, f->name, all.list[i]);
        bool present = f->fd >= 0 && all.list[i] == f->number; /* it may still grow to its share */
        if (present || stat(path, &st))
            continue;
        sum += (uint64_t)st.st_size;
        bool old = last_write_ms(path, &st) < now_ms - (int64_t)days * DAY_S * 1000;
        if (days == 0 || old || sum > f->bytes - f->bytes / FILES_SHARE)
            unlink(path);
    }
    mem_free(all.list);
}

int64_t files_oldest_ms(const struct files *f)
{
    struct numbers all = numbers_read(f->folder, f->name);
    char path[PATH_N];
    int64_t oldest_ms = 0;
    for (size_t i = 0; i < all.n && oldest_ms == 0; i++) {
        path_of(path, f->folder, f->name, all.list[i]);
        int fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd < 0)
            continue;
        oldest_ms = begun_read(fd);
        close(fd);
    }
    mem_free(all.list);
    return oldest_ms;
}

void files_close(struct files **fp)
{
    struct files *f = PTR_TAKE(*fp);
    if (!f)
        return;
    data_write(f);
    file_close(f);
    mem_free(f->folder);
    mem_free(f->name);
    mem_free(f);
}

/* ---- reading ---- */

struct files_reader {
    char *folder, *name;
    struct numbers files; /* those still to be read */
    int fd;
    unsigned slot; /* of the file: this one, and those before it are to be read */
    struct filter filter;
    bool filtered; /* it has one */
    uint8_t data[SLOT_DATA];
};

struct files_reader *files_read(const char *folder, const char *name)
{
    struct files_reader *r = mem_zalloc(sizeof *r);
    r->folder = mem_strdup(folder);
    r->name = mem_strdup(name);
    r->files = numbers_read(folder, name);
    r->fd = -1;
    return r;
}

void files_read_end(struct files_reader **rp)
{
    struct files_reader *r = PTR_TAKE(*rp);
    if (!r)
        return;
    if (r->fd >= 0)
        close(r->fd);
    mem_free(r->files.list);
    mem_free(r->folder);
    mem_free(r->name);
    mem_free(r);
}

/* The file before; false: there is none. One that is gone meanwhile has no slots. */
static bool file_next(struct files_reader *r)
{
    char path[PATH_N];
    struct stat st;
    if (r->fd >= 0)
        close(r->fd);
    r->fd = -1;
    r->slot = 0;
    if (r->files.n == 0)
        return false;
    path_of(path, r->folder, r->name, r->files.list[--r->files.n]);
    r->fd = open(path, O_RDONLY | O_CLOEXEC);
    if (r->fd >= 0 && fstat(r->fd, &st) == 0)
        r->slot = (unsigned)((st.st_size + SLOT_SIZE - 1) / SLOT_SIZE);
    return true;
}

bool files_next(struct files_reader *r)
{
    while (r->slot == 0)
        if (!file_next(r))
            return false;
    r->slot--;
    off_t at = (off_t)r->slot * SLOT_SIZE + SLOT_DATA;
    r->filtered =
        pread(r->fd, r->filter.b, sizeof r->filter.b, at) == sizeof r->filter.b && filter_is_whole(&r->filter);
    return true;
}

bool files_may_have(const struct files_reader *r, uint64_t key)
{
    return !r->filtered || filter_has(&r->filter, key);
}

void files_times(const struct files_reader *r, int64_t *first_r, int64_t *last_r)
{
    *first_r = INT64_MIN;
    *last_r = INT64_MAX;
    if (r->filtered)
        filter_times(&r->filter, first_r, last_r);
}

struct slice files_notes(struct files_reader *r)
{
    ssize_t n = pread(r->fd, r->data, sizeof r->data, (off_t)r->slot * SLOT_SIZE);
    if (n < SLOT_MARK_N || memcmp(r->data, mark, sizeof mark) != 0)
        return (struct slice){0};
    return slice_make(r->data + sizeof mark, (size_t)n - sizeof mark);
}
