#include "replication/applier/held.h"

#include "base/file.h"
#include "base/hash.h"
#include "base/log.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* File: "MLH" version u8, u32 0, u64 from, u64 checksum of all before; then entries:
 * u64 checksum of all that follows, u64 index, u64 term, u32 n, u32 0, n bytes. Little-endian. */
enum { VERSION = 1, FILE_HEAD = 24, ENTRY_HEAD = 32, READ_BYTES = 1 << 20, ENTRY_BYTES_MAX = 16 << 20 };

/* ---- reading ---- */

/* At least n bytes from h->at on are in h->in; false: the file ends before. */
static bool fill(struct held *h, size_t n)
{
    while (buf_len(&h->in) < n) {
        size_t want = n - buf_len(&h->in);
        want = want < READ_BYTES ? READ_BYTES : want;
        ssize_t got = pread(h->fd, buf_reserve(&h->in, want), want, (off_t)(h->at + buf_len(&h->in)));
        if (got <= 0)
            return false;
        buf_commit(&h->in, (size_t)got);
    }
    return true;
}

static void took(struct held *h, size_t n)
{
    buf_consume(&h->in, n);
    h->at += n;
}

static bool head_read(struct held *h)
{
    if (!fill(h, FILE_HEAD))
        return false;
    struct slice in = buf_slice(&h->in);
    if (memcmp(in.p, "MLH", 3) != 0 || in.p[3] != VERSION || get_le64(in.p + 16) != checksum64(slice_first(in, 16)))
        return false;
    h->from = h->to = h->seen = get_le64(in.p + 8);
    took(h, FILE_HEAD);
    return true;
}

struct applier_entry *held_next(struct held *h)
{
    if (!fill(h, ENTRY_HEAD))
        return NULL;
    const uint8_t *p = buf_slice(&h->in).p;
    uint64_t index = get_le64(p + 8), term = get_le64(p + 16);
    uint32_t n = get_le32(p + 24);
    if (index <= h->seen || n > ENTRY_BYTES_MAX || !fill(h, ENTRY_HEAD + (size_t)n))
        return NULL;
    struct slice whole = slice_first(buf_slice(&h->in), ENTRY_HEAD + (size_t)n);
    if (get_le64(whole.p) != checksum64(slice_from(whole, 8)))
        return NULL;
    struct applier_entry *e = mem_alloc(sizeof *e + n);
    *e = (struct applier_entry){.index = index, .term = term, .n = n};
    memcpy(e->p, whole.p + ENTRY_HEAD, n);
    took(h, whole.n);
    h->seen = index;
    return e;
}

static void rewind_to_front(struct held *h)
{
    buf_clear(&h->in);
    h->at = FILE_HEAD;
    h->seen = h->from;
}

/* ---- life ---- */

/* How far is it whole? */
static int recover(struct held *h)
{
    if (!head_read(h)) {
        held_remove(h);
        return 0;
    }
    for (struct applier_entry *e = held_next(h); e; e = held_next(h)) {
        h->to = e->index;
        mem_free(e);
    }
    h->size = h->at;
    rewind_to_front(h);
    log_event(LOG_INFO, "entries held back by an earlier start", LOG_U("from", h->from), LOG_U("to", h->to));
    return ftruncate(h->fd, (off_t)h->size) == 0 ? 0 : err_from_errno(errno);
}

int held_open(struct held *h, const char *dir)
{
    *h = (struct held){.fd = -1, .dir = mem_strdup(dir)};
    size_t n = strlen(dir) + sizeof "/held";
    h->path = mem_alloc(n);
    snprintf(h->path, n, "%s/held", dir);
    h->fd = open(h->path, O_RDWR | O_CLOEXEC);
    if (h->fd < 0)
        return errno == ENOENT ? 0 : err_from_errno(errno);
    return recover(h);
}

static void forget(struct held *h)
{
    if (h->fd >= 0)
        close(h->fd);
    buf_close(&h->in);
    buf_close(&h->out);
    *h = (struct held){.fd = -1, .dir = h->dir, .path = h->path};
}

void held_close(struct held *h)
{
    forget(h);
    mem_free(h->path);
    mem_free(h->dir);
}

void held_remove(struct held *h)
{
    if (h->fd >= 0 && unlink(h->path) != 0)
        log_event(LOG_WARN, "not removed", LOG_S("path", h->path), LOG_S("why", strerror(errno)));
    forget(h);
}

int held_begin(struct held *h, uint64_t from)
{
    held_remove(h);
    h->fd = open(h->path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (h->fd < 0)
        return err_from_errno(errno);
    buf_append(&h->out, "MLH", 3);
    buf_put_u8(&h->out, VERSION);
    buf_put_u32(&h->out, 0);
    buf_put_u64(&h->out, from);
    buf_put_u64(&h->out, checksum64(buf_slice(&h->out)));
    h->from = h->to = from;
    rewind_to_front(h);
    return 0;
}

/* ---- writing ---- */

void held_put(struct held *h, const struct applier_entry *e)
{
    size_t at = buf_len(&h->out);
    buf_put_u64(&h->out, 0);
    buf_put_u64(&h->out, e->index);
    buf_put_u64(&h->out, e->term);
    buf_put_u32(&h->out, (uint32_t)e->n);
    buf_put_u32(&h->out, 0);
    buf_append(&h->out, e->p, e->n);
    uint8_t *whole = h->out.base + h->out.start + at;
    put_le64(whole, checksum64(slice_make(whole + 8, ENTRY_HEAD - 8 + e->n)));
}

int held_write(struct held *h)
{
    while (buf_len(&h->out) > 0) {
        struct slice out = buf_slice(&h->out);
        ssize_t n = pwrite(h->fd, out.p, out.n, (off_t)h->size);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0)
            return n < 0 ? err_from_errno(errno) : ERR_NOSPACE;
        buf_consume(&h->out, (size_t)n);
        h->size += (size_t)n;
    }
    return 0;
}

int held_sync(struct held *h)
{
    if (fdatasync(h->fd) != 0)
        return err_from_errno(errno);
    int rc = h->named ? 0 : err_from_errno(file_sync_directory(h->dir));
    h->named = rc == 0;
    return rc;
}
