#include "node/mailbox/search/texts/attached.h"

#include "base/auto.h"
#include "base/clock.h"
#include "base/file.h"

#include <dirent.h>
#include <fcntl.h>
#include <gnu/libc-version.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utf8proc.h>

enum { HEAD = 20, AT_SUM = 8, AT_BITS = 16, PATH_ROOM = 4200, PROGRAM_MAX = 1 << 20, HEX = 2 * BODY_HASH_SIZE };

struct attached {
    uint64_t mark;
    char folder[PATH_ROOM - 100];
};

static const char *path_in(const struct attached *a, const char *name, char path_r[PATH_ROOM])
{
    snprintf(path_r, PATH_ROOM, "%s/%s", a->folder, name);
    return path_r;
}

/* Identifies the libraries that decode text. Another value would discard all stored text. */
static uint64_t libraries_mark(void)
{
    char text[128];
    (void)snprintf(text, sizeof text, "merlion texts 4 %s %s", utf8proc_version(), gnu_get_libc_version());
    return checksum64(slice_str(text));
}

/* What the program is, not when it was installed: a script may be another one tomorrow. */
static uint64_t program_mark(const char *program)
{
    AUTO_BUF b = {};
    ssize_t n = file_read_start(AT_FDCWD, program, buf_reserve(&b, PROGRAM_MAX), PROGRAM_MAX);
    buf_commit(&b, n > 0 ? (size_t)n : 0);
    buf_append_str(&b, program);
    buf_put_u64(&b, libraries_mark());
    return checksum64(buf_slice(&b));
}

/* An upgrade changes the packaged program, but must neither discard the text nor read the bucket for it. After the operator has
 * deleted the text, a new mark tells the index. */
static uint64_t stored_mark(const struct attached *a)
{
    char path[PATH_ROOM];
    uint8_t mark[8];
    path_in(a, "done", path);
    return file_read_start(AT_FDCWD, path, mark, sizeof mark) == sizeof mark ? get_le64(mark)
                                                                             : (uint64_t)clock_wall_ms();
}

struct attached *attached_open(const char *dir, const char *program)
{
    struct attached *a = mem_zalloc(sizeof *a);
    snprintf(a->folder, sizeof a->folder, "%s/texts/attached", dir);
    if (program)
        a->mark = strcmp(program, "/usr/lib/merlion/attachment-text") == 0 ? stored_mark(a) : program_mark(program);
    return a;
}

void attached_close(struct attached **a)
{
    mem_free(PTR_TAKE(*a));
}

uint64_t attached_mark(const struct attached *a)
{
    return a ? a->mark : 0;
}

static void path_of(const struct attached *a, const struct body_hash *hash, char path[PATH_ROOM])
{
    char name[HEX + 1];
    hex_encode(slice_make(hash->b, BODY_HASH_SIZE), name);
    snprintf(path, PATH_ROOM, "%s/%.2s/%s", a->folder, name, name);
}

/* ---- reading ---- */

/* The whole file, at most so much of it; NULL: there is none of this mark. */
static struct bytes *file_read(const struct attached *a, const char *path, size_t max)
{
    struct stat st;
    struct bytes *b = NULL;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && fstat(fd, &st) == 0 && st.st_size >= HEAD) {
        b = bytes_new((size_t)st.st_size < max ? (size_t)st.st_size : max);
        if (pread(fd, b->p, b->n, 0) != (ssize_t)b->n || get_le64(b->p) != a->mark)
            bytes_unref(&b);
    }
    if (fd >= 0)
        close(fd);
    return b;
}

struct bytes *attached_read(const struct attached *a, const struct body_hash *hash, struct slice *text_r)
{
    char path[PATH_ROOM];
    path_of(a, hash, path);
    struct bytes *b = file_read(a, path, SIZE_MAX);
    if (!b)
        return NULL;
    struct slice rest = slice_from(bytes_slice(b), HEAD);
    uint32_t bits = get_le32(b->p + AT_BITS);
    *text_r = slice_from(rest, bits);
    bool whole = checksum64(slice_from(bytes_slice(b), AT_BITS)) == get_le64(b->p + AT_SUM);
    if (!whole) { /* a power cut: it is made again when all mail is looked at anew */
        (void)unlink(path);
        attached_end(a);
    }
    if (!whole || text_r->n == 0)
        bytes_unref(&b);
    return b;
}

bool attached_has(const struct attached *a, const struct body_hash *hash)
{
    char path[PATH_ROOM];
    path_of(a, hash, path);
    AUTO_BYTES head = file_read(a, path, HEAD);
    return head != NULL;
}

/* ---- writing ---- */

/* All folders above a file: they may have been removed at any time. */
static void folders_make(const struct attached *a, const char *path)
{
    for (const char *at = path + strlen(a->folder) - strlen("/texts/attached"); (at = strchr(at + 1, '/')) != NULL;) {
        char folder[PATH_ROOM];
        snprintf(folder, sizeof folder, "%.*s", (int)(at - path), path);
        (void)mkdir(folder, 0700);
    }
}

/* There whole or not at all, but for a power cut: then its checksum is wrong. */
static int file_write(const struct attached *a, const char *path, struct slice octets)
{
    char new[PATH_ROOM];
    folders_make(a, path);
    return file_replace_at(AT_FDCWD, path_in(a, "new", new), AT_FDCWD, path, octets, FILE_UNSYNCED) ? ERR_IO : 0;
}

int attached_add(const struct attached *a, const struct body_hash *hash, struct slice text)
{
    AUTO_BUF b = {};
    char path[PATH_ROOM];
    buf_put_u64(&b, a->mark);
    buf_put_u64(&b, 0);
    buf_put_u32(&b, 0);
    buf_append_slice(&b, text);
    put_le64(b.base + b.start + AT_SUM, checksum64(slice_from(buf_slice(&b), AT_BITS)));
    path_of(a, hash, path);
    return file_write(a, path, buf_slice(&b));
}

bool attached_any(const struct attached *a)
{
    char path[PATH_ROOM];
    return access(path_in(a, "done", path), F_OK) == 0;
}

void attached_end(const struct attached *a)
{
    char path[PATH_ROOM];
    (void)unlink(path_in(a, "done", path));
    (void)unlink(path_in(a, "done-cold", path));
    (void)unlink(path_in(a, "deferred", path));
    (void)rmdir(a->folder);
}

static uint64_t position_read(const struct attached *a, const char *name)
{
    char path[PATH_ROOM];
    AUTO_BYTES b = file_read(a, path_in(a, name, path), HEAD);
    return b && b->n == HEAD ? get_le64(b->p + AT_SUM) : 0;
}

static int progress_write(const struct attached *a, const char *name, uint64_t email_id, struct slice hashes)
{
    AUTO_BUF b = {};
    char path[PATH_ROOM];
    buf_put_u64(&b, a->mark);
    buf_put_u64(&b, email_id);
    buf_put_bytes(&b, hashes);
    return file_write(a, path_in(a, name, path), buf_slice(&b));
}

uint64_t attached_done(const struct attached *a)
{
    return position_read(a, "done");
}

void attached_done_set(const struct attached *a, uint64_t email_id)
{
    (void)progress_write(a, "done", email_id, SLICE_LITERAL("")); /* else some are looked at again */
}

uint64_t attached_cold_done(const struct attached *a)
{
    return position_read(a, "done-cold");
}

void attached_cold_done_set(const struct attached *a, uint64_t email_id)
{
    (void)progress_write(a, "done-cold", email_id, SLICE_LITERAL(""));
}

void attached_deferred(const struct attached *a, struct buf *hashes)
{
    char path[PATH_ROOM];
    AUTO_BYTES b = file_read(a, path_in(a, "deferred", path), SIZE_MAX);
    buf_append_slice(hashes, slice_from(bytes_slice(b), HEAD));
}

int attached_deferred_set(const struct attached *a, struct slice hashes)
{
    return progress_write(a, "deferred", 0, hashes);
}

/* ---- those that nobody needs ---- */

void attached_sweep(const struct attached *a, unsigned part, bool (*wanted)(void *arg, const struct body_hash *hash),
                    void *arg)
{
    char path[PATH_ROOM];
    struct body_hash hash;
    snprintf(path, sizeof path, "%s/%02x", a->folder, part);
    DIR *d = opendir(path);
    for (struct dirent *f; d && (f = readdir(d)) != NULL;)
        if (strlen(f->d_name) == HEX && hex_decode(slice_str(f->d_name), hash.b, sizeof hash.b) == 0 &&
            !(wanted && wanted(arg, &hash)))
            (void)unlinkat(dirfd(d), f->d_name, 0);
    if (d)
        closedir(d);
    if (!wanted)
        (void)rmdir(path);
}
