#include "store/tables/checkpoint.h"

#include "base/log.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

/* Record, little-endian: u32 magic, u32 version, u64 number, u32 page size, 44 zero bytes, meta page, u64
 * checksum (earlier releases put the kernel's boot id into the last 40 zeros). The one with the higher number counts; it lies in place number % 2. */
enum {
    MAGIC = 0x504b4c4d /* "MLKP" */,
    VERSION = 1,
    META_SIZE = 152, /* what LMDB uses of the page (store/check/pages.c has the layout) */
    META_PAGE_SIZE = 40,
    META_TREES = META_PAGE_SIZE, /* and all behind them */
    META_TXN = 144,
    AT_META = 64,
    AT_CHECKSUM = AT_META + META_SIZE,
    RECORD_SIZE = AT_CHECKSUM + 8,
    PLACE_SIZE = 4096
};

struct kept {
    uint64_t number; /* 0: nothing */
    uint32_t page_size;
    uint8_t meta[META_SIZE];
};

struct checkpoint {
    int fd;
    struct kept last;
};

static uint64_t meta_txn(const uint8_t *meta)
{
    uint64_t txn;
    memcpy(&txn, meta + META_TXN, sizeof txn); /* LMDB's byte order is the machine's */
    return txn;
}

/* ---- records ---- */

static void record_write(uint8_t out[RECORD_SIZE], const struct kept *k)
{
    put_le32(out, MAGIC);
    put_le32(out + 4, VERSION);
    put_le64(out + 8, k->number);
    put_le32(out + 16, k->page_size);
    memset(out + 20, 0, AT_META - 20);
    memcpy(out + AT_META, k->meta, META_SIZE);
    put_le64(out + AT_CHECKSUM, checksum64(slice_make(out, AT_CHECKSUM)));
}

static bool record_read(const uint8_t in[RECORD_SIZE], struct kept *k_r)
{
    if (get_le32(in) != MAGIC || get_le32(in + 4) != VERSION ||
        get_le64(in + AT_CHECKSUM) != checksum64(slice_make(in, AT_CHECKSUM)))
        return false;
    k_r->number = get_le64(in + 8);
    k_r->page_size = get_le32(in + 16);
    memcpy(k_r->meta, in + AT_META, META_SIZE);
    return true;
}

static void last_read(int fd, struct kept *k_r)
{
    uint8_t raw[RECORD_SIZE];
    struct kept k;
    *k_r = (struct kept){0};
    for (unsigned place = 0; place < 2; place++)
        if (pread(fd, raw, sizeof raw, place * PLACE_SIZE) == RECORD_SIZE && record_read(raw, &k) &&
            k.number > k_r->number)
            *k_r = k;
}

/* Over the older one. ERR_NOSPACE: nothing was written (a file system that never writes in place). */
static int keep(struct checkpoint *c, struct kept *k)
{
    uint8_t raw[RECORD_SIZE];
    k->number = c->last.number + 1;
    record_write(raw, k);
    if (pwrite(c->fd, raw, sizeof raw, (off_t)(k->number % 2 * PLACE_SIZE)) != RECORD_SIZE)
        return err_from_errno(errno) == ERR_NOSPACE ? ERR_NOSPACE : ERR_IO;
    if (fdatasync(c->fd))
        return ERR_IO;
    c->last = *k;
    return 0;
}

/* ---- at a start ---- */

static int file_open(const char *path, const char *name, int flags)
{
    char *file = store_files_path(path, name);
    int fd = open(file, flags | O_CLOEXEC, 0600);
    mem_free(file);
    return fd;
}

/* Both places of LMDB's, so that it finds none that is newer: the other one as if it were of the commit before. */
static int metas_write(int fd, const struct kept *k)
{
    uint64_t txn = meta_txn(k->meta);
    for (uint64_t place = 0; place < 2; place++) {
        uint8_t meta[META_SIZE];
        uint64_t of = place == txn % 2 || txn == 0 ? txn : txn - 1;
        memcpy(meta, k->meta, META_SIZE);
        memcpy(meta, &place, sizeof place);
        memcpy(meta + META_TXN, &of, sizeof of);
        if (pwrite(fd, meta, META_SIZE, (off_t)(place * k->page_size)) != META_SIZE)
            return -1;
    }
    return fdatasync(fd);
}

/* The newer one of a file that may be anything. */
static int meta_newest(int fd, struct kept *k)
{
    uint8_t other[META_SIZE];
    if (pread(fd, k->meta, META_SIZE, 0) != META_SIZE)
        return -1;
    memcpy(&k->page_size, k->meta + META_PAGE_SIZE, sizeof k->page_size);
    if (pread(fd, other, META_SIZE, k->page_size) != META_SIZE)
        return -1;
    if (meta_txn(other) > meta_txn(k->meta))
        memcpy(k->meta, other, META_SIZE);
    return 0;
}

/* After a clean end nothing came later. */
static bool is_newest(int fd, const struct kept *k)
{
    struct kept now;
    return meta_newest(fd, &now) == 0 && now.page_size == k->page_size &&
           memcmp(now.meta + META_TREES, k->meta + META_TREES, META_SIZE - META_TREES) == 0;
}

int checkpoint_restore(const char *path, struct err_detail *e)
{
    struct kept k = {0};
    int kept = file_open(path, "checkpoint", O_RDONLY), fd = file_open(path, "data.mdb", O_RDWR), rc = 0;
    if (kept >= 0)
        last_read(kept, &k);
    if (k.number && fd >= 0) {
        if (!is_newest(fd, &k))
            log_event(LOG_INFO, "the state is put back to its last checkpoint", LOG_U("commit", meta_txn(k.meta)));
        if (metas_write(fd, &k))
            rc = err_set(e, ERR_IO, "cannot roll %s back to its checkpoint: %s", path, strerror(errno));
    }
    if (kept >= 0)
        close(kept);
    if (fd >= 0)
        close(fd);
    return rc;
}

/* Both places have their space from the start: later a full disk is no hindrance. */
static int places_make(int fd)
{
    static const uint8_t blank[2 * PLACE_SIZE];
    off_t size = lseek(fd, 0, SEEK_END);
    return size == sizeof blank || (size >= 0 && pwrite(fd, blank, sizeof blank, 0) == sizeof blank) ? 0 : -1;
}

int checkpoint_reserve(const char *path, struct err_detail *e)
{
    int fd = file_open(path, "checkpoint", O_RDWR | O_CREAT);
    int rc = fd < 0 || places_make(fd) || fdatasync(fd) ? err_from_errno(errno) : 0;
    if (fd >= 0)
        close(fd);
    return rc ? err_set(e, rc, "cannot allocate space for checkpoints in %s: %s", path, err_text(rc)) : 0;
}

static int first_make(struct checkpoint *c, const char *path, int fd)
{
    struct kept k = {0};
    c->fd = file_open(path, "checkpoint", O_RDWR | O_CREAT);
    if (fd < 0 || c->fd < 0 || places_make(c->fd) || fdatasync(fd) || meta_newest(fd, &k))
        return err_from_errno(errno);
    last_read(c->fd, &c->last);
    return keep(c, &k);
}

int checkpoint_open(const char *path, struct checkpoint **c_r, struct err_detail *e)
{
    int rc = checkpoint_restore(path, e);
    if (rc)
        return rc;
    struct checkpoint *c = mem_zalloc(sizeof *c);
    int fd = file_open(path, "data.mdb", O_RDWR);
    rc = first_make(c, path, fd);
    rc = rc ? err_set(e, rc, "cannot write a checkpoint in %s: %s", path, err_text(rc)) : store_files_sync(path, e);
    if (fd >= 0)
        close(fd);
    if (rc)
        checkpoint_close(&c);
    *c_r = c;
    return rc;
}

void checkpoint_close(struct checkpoint **cp)
{
    if (*cp && (*cp)->fd >= 0)
        close((*cp)->fd);
    mem_free(PTR_TAKE(*cp));
}

void checkpoint_remove(const char *path)
{
    char *file = store_files_path(path, "checkpoint");
    unlink(file);
    mem_free(file);
}

/* ---- while it is written ---- */

/* The meta page of a commit is written over by the second one after it. If v's is the newest still once it was read, the
 * next one had not even begun. */
static int meta_of(const struct store_view *v, struct kept *k)
{
    MDB_env *env = v->env->env;
    MDB_stat stat;
    MDB_envinfo info;
    uint64_t txn = mdb_txn_id(v->txn);
    int fd;
    if (mdb_env_get_fd(env, &fd) || mdb_env_stat(env, &stat))
        return ERR_IO;
    k->page_size = stat.ms_psize;
    if (pread(fd, k->meta, META_SIZE, (off_t)(txn % 2 * stat.ms_psize)) != META_SIZE)
        return ERR_IO;
    mdb_env_info(env, &info);
    return info.me_last_txnid == txn && meta_txn(k->meta) == txn ? 0 : ERR_STALE;
}

static int failed(const char *what)
{
    log_event(LOG_ERROR, "no checkpoint", LOG_S("failed", what), LOG_S("why", strerror(errno)));
    return ERR_IO;
}

/* A sync alone hands the disk all pages at once, and Raft's next write waits behind them. A failure is told here and not again. */
static int portions_write(MDB_env *env, size_t page_size)
{
    enum { PORTION_MIN = 512 * 1024, PORTIONS_MAX = 256 };
    MDB_envinfo info;
    int fd;
    if (mdb_env_get_fd(env, &fd) || mdb_env_info(env, &info))
        return ERR_IO;
    off_t size = (off_t)(info.me_last_pgno * page_size);
    off_t portion = (size / PORTIONS_MAX / PORTION_MIN + 1) * PORTION_MIN;
    for (off_t at = 0; at + portion < size; at += portion)
        if (sync_file_range(fd, at, portion, SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER))
            return errno == ENOSYS ? 0 : ERR_IO;
    return 0;
}

int checkpoint_make(struct checkpoint *c, const struct store_view *v)
{
    struct kept k = c->last;
    int rc = meta_of(v, &k);
    if (rc == ERR_STALE)
        return rc;
    if (rc == 0)
        rc = portions_write(v->env->env, k.page_size);
    if (rc || mdb_env_sync(v->env->env, 1))
        return failed("sync");
    rc = keep(c, &k);
    return rc == ERR_IO ? failed("write") : rc;
}
