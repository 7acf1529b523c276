#include "ctl/source/mbox_file.h"

#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum { BLOCK = 1 << 16, SPOOL_STEP = 1 << 18, SPOOL_SMALL = 32 << 20 };

/* Appends up to n bytes; fewer only at the end of the file, or after an error. */
static size_t block_read(struct mbox_file *f, int fd, uint64_t at, size_t n, struct buf *out)
{
    uint8_t *to = buf_reserve(out, n);
    size_t done = 0;
    while (done < n) {
        ssize_t got = pread(fd, to + done, n - done, (off_t)(at + done));
        if (got < 0 && errno == EINTR)
            continue;
        if (got < 0)
            f->error = errno;
        if (got <= 0)
            break;
        done += (size_t)got;
    }
    buf_commit(out, done);
    return done;
}

/* ---- compressed files ---- */

struct inflow {
    struct decompressor *decompressor;
    struct buf block;
    struct slice left; /* of block */
    uint64_t at;
};

/* Appends at most `most` bytes. False at the end of the content. */
static bool inflow_next(struct mbox_file *f, struct inflow *in, size_t most, struct buf *out)
{
    for (size_t before = buf_len(out);;) {
        if (decompressor_feed(in->decompressor, &in->left, most, out) != 0) {
            f->damage = "the compressed data is corrupt";
            return false;
        }
        if (buf_len(out) > before)
            return true;
        buf_truncate(&in->block, 0);
        in->at += block_read(f, f->fd, in->at, BLOCK, &in->block);
        in->left = buf_slice(&in->block);
        if (in->left.n == 0) {
            f->damage = decompressor_is_complete(in->decompressor) ? NULL : "the compressed data is truncated";
            return false;
        }
    }
}

static void inflow_close(struct inflow *in)
{
    decompressor_free(&in->decompressor);
    buf_close(&in->block);
}

/* -1: errno. */
static int spool_create(const char *directory)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/mailctl-XXXXXX", directory);
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd >= 0)
        unlink(path);
    return fd;
}

/* The node may keep its data on the same file system. A small file is accepted on a nearly full one too. */
uint64_t mbox_file_spool_reserve(uint64_t total, uint64_t written)
{
    const uint64_t most = (uint64_t)16 << 30, share = total / 4 < most ? total / 4 : most;
    return written < SPOOL_SMALL || share < SPOOL_SMALL ? SPOOL_SMALL : share;
}

/* 0, or an errno value. *reserve_r is set if the reserve is the cause. */
static int spool_write(int fd, struct slice bytes, uint64_t written, uint64_t *reserve_r)
{
    struct statvfs fs;
    if (fstatvfs(fd, &fs) == 0 && fs.f_blocks > 0) {
        uint64_t reserve = mbox_file_spool_reserve((uint64_t)fs.f_blocks * fs.f_frsize, written);
        if ((uint64_t)fs.f_bavail * fs.f_frsize < reserve) {
            *reserve_r = reserve;
            return ENOSPC;
        }
    }
    return file_write_all(fd, bytes);
}

static int spool_fill(struct mbox_file *f, _Atomic uint64_t *progress, struct err_detail *e)
{
    const char *directory = getenv("TMPDIR");
    directory = directory && directory[0] ? directory : "/var/tmp"; /* /tmp is often in memory */
    f->spool = spool_create(directory);
    int error = f->spool < 0 ? errno : 0;
    struct inflow in = {.decompressor = decompressor_new(f->compression)};
    struct buf out = {0};
    uint64_t reserve = 0;
    f->size = 0;
    for (bool more = true; more && error == 0; buf_truncate(&out, 0)) {
        more = inflow_next(f, &in, SPOOL_STEP, &out);
        error = spool_write(f->spool, buf_slice(&out), f->size, &reserve);
        f->size += buf_len(&out);
        if (progress)
            atomic_fetch_add(progress, buf_len(&out));
    }
    buf_close(&out);
    inflow_close(&in);
    if (error == 0)
        return 0;
    mbox_file_close(f);
    if (reserve)
        return err_set(
            e, ERR_IO,
            "cannot decompress into %s: %llu MiB must stay free there: set TMPDIR to a directory with more space",
            directory, (unsigned long long)(reserve >> 20));
    return err_set(e, ERR_IO, "cannot decompress into %s: %s: set TMPDIR to a writable directory with enough space",
                   directory, strerror(error));
}

/* ---- the first bytes ---- */

/* Turns each CR from `from` on into LF, unless an LF follows it. */
static void crs_replace(struct buf *b, size_t from)
{
    for (size_t i = b->start + from; i < b->end; i++)
        if (b->base[i] == '\r' && (i + 1 == b->end || b->base[i + 1] != '\n'))
            b->base[i] = '\n';
}

static void start_find(struct mbox_file *f, struct buf *head)
{
    struct slice all = buf_slice(head), bom = SLICE_LITERAL("\xef\xbb\xbf");
    size_t start = slice_eq(slice_first(all, bom.n), bom) ? bom.n : 0;
    for (; start < all.n && all.p[start] != 0 && strchr("\r\n \t", all.p[start]); start++)
        f->line += all.p[start] == '\n';
    f->start = start;
    buf_consume(head, start);
    all = buf_slice(head);
    size_t cr = slice_find(all, '\r'), lf = slice_find(all, '\n');
    f->has_cr_lines = cr < lf && cr + 1 < all.n && all.p[cr + 1] != '\n' && all.p[cr + 1] != '\r';
    if (f->has_cr_lines)
        crs_replace(head, 0);
}

const char *mbox_file_init(struct mbox_file *f, int fd, struct buf *head)
{
    struct stat st;
    *f = (struct mbox_file){.fd = fd, .spool = -1, .line = 1};
    if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode))
        return "not a regular file";
    f->size = (uint64_t)st.st_size;
    f->mtime_ms = (int64_t)st.st_mtime * 1000;
    block_read(f, fd, 0, MBOX_HEAD_MAX, head);
    f->compression = compression_detect(buf_slice(head));
    if (compression_refusal(f->compression))
        return compression_refusal(f->compression);
    if (f->compression != COMPRESSION_NONE) {
        struct inflow in = {.decompressor = decompressor_new(f->compression)};
        buf_truncate(head, 0);
        for (bool more = true; more && buf_len(head) < MBOX_HEAD_MAX;)
            more = inflow_next(f, &in, MBOX_HEAD_MAX - buf_len(head), head);
        inflow_close(&in);
    }
    if (f->error)
        return strerror(f->error);
    start_find(f, head);
    return buf_len(head) == 0 ? f->damage : NULL;
}

/* ---- the content ---- */

int mbox_file_load(struct mbox_file *f, _Atomic uint64_t *progress, struct err_detail *e)
{
    int rc = f->compression == COMPRESSION_NONE || f->spool >= 0 ? 0 : spool_fill(f, progress, e);
    return rc == 0 && f->error ? err_set(e, ERR_IO, "%s", strerror(f->error)) : rc;
}

bool mbox_file_read(struct mbox_file *f, uint64_t at, size_t n, struct buf *out)
{
    size_t before = buf_len(out);
    /* The meaning of a CR depends on the byte after it. */
    size_t got = block_read(f, f->spool >= 0 ? f->spool : f->fd, at, n + f->has_cr_lines, out);
    if (f->has_cr_lines)
        crs_replace(out, before);
    if (got > n)
        buf_truncate(out, before + n);
    return got >= n;
}

void mbox_file_close(struct mbox_file *f)
{
    if (f->spool >= 0)
        close(f->spool);
    f->spool = -1;
}
