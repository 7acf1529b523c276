#include "node/search/texts/texts.h"

#include "base/hash.h"
#include "base/log.h"
#include "protocol/mime/grams.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { AT_SUM = 8, AT_FIRST = 16, AT_LAST = 20, AT_MESSAGES = 24, AT_OCTETS = 28, PATH_ROOM = 4200 };

struct texts {
    uint64_t mark;
    char folder[PATH_ROOM - 32];
};

struct head {
    uint64_t mark, sum;
    uint32_t first, last, messages, octets;
};

static void path_of(const struct texts *t, uint64_t mailbox, char path[PATH_ROOM])
{
    snprintf(path, PATH_ROOM, "%s/%016llx", t->folder, (unsigned long long)mailbox);
}

struct texts *texts_open(const char *dir)
{
    struct texts *t = mem_zalloc(sizeof *t);
    t->mark = grams_mark();
    snprintf(t->folder, sizeof t->folder, "%s/texts", dir);
    return t;
}

void texts_close(struct texts **t)
{
    mem_free(*t);
    *t = NULL;
}

void texts_drop(struct texts *t, uint64_t mailbox)
{
    char path[PATH_ROOM];
    path_of(t, mailbox, path);
    (void)unlink(path);
}

/* ---- reading ---- */

static void head_read(const uint8_t *p, struct head *h)
{
    *h = (struct head){.mark = get_le64(p),
                       .sum = get_le64(p + AT_SUM),
                       .first = get_le32(p + AT_FIRST),
                       .last = get_le32(p + AT_LAST),
                       .messages = get_le32(p + AT_MESSAGES),
                       .octets = get_le32(p + AT_OCTETS)};
}

/* A file while it is read. */
struct file {
    int fd; /* -1: there is none */
    uint32_t blocks;
    bool damaged;
};

static struct file file_open(const struct texts *t, uint64_t mailbox)
{
    char path[PATH_ROOM];
    struct stat st;
    path_of(t, mailbox, path);
    struct file f = {.fd = open(path, O_RDONLY | O_CLOEXEC)};
    if (f.fd >= 0 && fstat(f.fd, &st) == 0)
        f.blocks = (uint32_t)((st.st_size + TEXTS_BLOCK - 1) / TEXTS_BLOCK);
    return f;
}

static void file_close(struct texts *t, uint64_t mailbox, struct file *f)
{
    if (f->fd >= 0)
        close(f->fd);
    if (!f->damaged)
        return;
    log_event(LOG_INFO, "an index of texts is not what was written: it is made anew", LOG_U("mailbox", mailbox));
    texts_drop(t, mailbox);
}

/* False: there is no such block (yet), or it is damaged. */
static bool file_head(const struct texts *t, struct file *f, uint32_t block, struct head *h)
{
    uint8_t b[TEXTS_HEAD] = {0};
    ssize_t n = pread(f->fd, b, sizeof b, (off_t)block * TEXTS_BLOCK);
    head_read(b, h);
    bool unwritten = n >= 0 && h->mark == 0 && block + 1 == f->blocks;
    f->damaged |= !unwritten && (n != sizeof b || h->mark != t->mark || h->octets > TEXTS_ENTRIES_MAX);
    return !unwritten && !f->damaged;
}

static void sum_write(uint8_t *block, size_t n)
{
    put_le64(block + AT_SUM, checksum64(slice_make(block + AT_FIRST, n - AT_FIRST)));
}

static struct bytes *file_block(struct file *f, uint32_t block, const struct head *h)
{
    size_t n = TEXTS_HEAD + h->octets;
    struct bytes *b = bytes_new(n);
    f->damaged = pread(f->fd, b->p, n, (off_t)block * TEXTS_BLOCK) != (ssize_t)n ||
                 checksum64(slice_make(b->p + AT_FIRST, n - AT_FIRST)) != h->sum;
    if (f->damaged)
        bytes_unref(&b);
    return b;
}

/* The first block whose last UID is not below. */
static struct bytes *file_find(const struct texts *t, struct file *f, uint32_t uid)
{
    struct head h, found = {0};
    uint32_t low = 0, high = f->blocks;
    while (low < high && !f->damaged) {
        uint32_t middle = low + (high - low) / 2;
        bool there = file_head(t, f, middle, &h);
        if (there && h.last < uid) {
            low = middle + 1;
        } else {
            high = middle;
            found = there ? h : (struct head){0};
        }
    }
    return found.mark && !f->damaged ? file_block(f, high, &found) : NULL;
}

struct bytes *texts_read(struct texts *t, uint64_t mailbox, uint32_t uid, struct slice *entries_r)
{
    struct file f = file_open(t, mailbox);
    struct bytes *b = f.fd >= 0 ? file_find(t, &f, uid) : NULL;
    *entries_r = slice_from(bytes_slice(b), TEXTS_HEAD);
    file_close(t, mailbox, &f);
    return b;
}

void texts_end(struct texts *t, uint64_t mailbox, struct texts_end *e_r)
{
    struct head h;
    struct file f = file_open(t, mailbox);
    *e_r = (struct texts_end){0};
    if (f.fd >= 0 && f.blocks > 0) {
        f.damaged = !file_head(t, &f, f.blocks - 1, &h); /* nobody writes now: a block without a head was cut off */
        if (!f.damaged)
            *e_r = (struct texts_end){.blocks = f.blocks, .last = h.last, .messages = h.messages};
    }
    file_close(t, mailbox, &f);
}

/* ---- writing ---- */

static int file_create(const struct texts *t, uint64_t mailbox)
{
    char path[PATH_ROOM];
    path_of(t, mailbox, path);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 && errno == ENOENT && mkdir(t->folder, 0700) == 0)
        fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    return fd;
}

int texts_add(struct texts *t, uint64_t mailbox, struct texts_end *e, struct slice entries, uint32_t first,
              uint32_t last, uint32_t messages)
{
    ENSURE(entries.n > 0 && entries.n <= TEXTS_ENTRIES_MAX);
    size_t n = TEXTS_HEAD + entries.n;
    off_t at = (off_t)e->blocks * TEXTS_BLOCK;
    uint8_t *block = mem_alloc(n);
    put_le64(block, t->mark);
    put_le32(block + AT_FIRST, first);
    put_le32(block + AT_LAST, last);
    put_le32(block + AT_MESSAGES, e->messages + messages);
    put_le32(block + AT_OCTETS, (uint32_t)entries.n);
    memcpy(block + TEXTS_HEAD, entries.p, entries.n);
    sum_write(block, n);
    int fd = file_create(t, mailbox);
    bool written = fd >= 0 && pwrite(fd, block + TEXTS_HEAD, entries.n, at + TEXTS_HEAD) == (ssize_t)entries.n &&
                   pwrite(fd, block, TEXTS_HEAD, at) == TEXTS_HEAD;
    int status = written ? 0 : errno == ENOSPC ? ERR_NOSPACE : ERR_IO;
    if (fd >= 0 && !written)
        status = ftruncate(fd, at) ? ERR_IO : status;
    if (fd >= 0)
        close(fd);
    mem_free(block);
    if (written)
        *e = (struct texts_end){e->blocks + 1, last, e->messages + messages};
    return status;
}

/* ---- all of them ---- */

void texts_each(struct texts *t, void (*each)(void *arg, uint64_t mailbox, uint64_t octets), void *arg)
{
    DIR *d = opendir(t->folder);
    struct stat st;
    if (!d)
        return;
    for (struct dirent *f; (f = readdir(d)) != NULL;) {
        char *end;
        uint64_t mailbox = strtoull(f->d_name, &end, 16);
        if (end == f->d_name + 16 && *end == 0 && fstatat(dirfd(d), f->d_name, &st, 0) == 0)
            each(arg, mailbox, (uint64_t)st.st_blocks * 512);
    }
    closedir(d);
}

static void drop_each(void *arg, uint64_t mailbox, uint64_t octets)
{
    (void)octets;
    texts_drop(arg, mailbox);
}

void texts_remove(const char *dir)
{
    struct texts *t = texts_open(dir);
    texts_each(t, drop_each, t);
    (void)rmdir(t->folder);
    texts_close(&t);
}
