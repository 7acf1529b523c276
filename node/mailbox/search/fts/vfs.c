/* An SQLite VFS that keeps a checksum in the reserved bytes of each database page. SQLite itself notices only damage to its structure.
 * It is the default VFS with other methods for reading and writing the main file. */
#include "base/hash.h"
#include "node/mailbox/search/fts/internal.h"

#include <fcntl.h>
#include <pthread.h>

enum { USABLE = FTS_PAGE_BYTES - FTS_CHECKSUM_BYTES, FILE_HEADER = 100 };
enum { INDEX_LEAF = 0x0a, TABLE_LEAF = 0x0d, LEAF_HEADER = 8 };

/* Follows the default VFS's own file structure. */
struct checked_file {
    sqlite3_io_methods methods;
    const sqlite3_io_methods *plain;
};

static sqlite3_vfs checked_vfs, *plain_vfs;

static const sqlite3_io_methods *plain(const sqlite3_file *file)
{
    return ((const struct checked_file *)file->pMethods)->plain;
}

/* With the offset, so that a page in the wrong place is noticed. */
static uint64_t page_checksum(const uint8_t *page, sqlite3_int64 at)
{
    return checksum64(slice_make(page, USABLE)) ^ (uint64_t)at;
}

/* A write transaction may read a page that it has added but not written yet, and expects zeros. */
static bool is_new_page(sqlite3_file *file, sqlite3_int64 at)
{
    sqlite3_int64 size;
    int lock;

    return plain(file)->xFileControl(file, SQLITE_FCNTL_LOCKSTATE, &lock) == SQLITE_OK &&
           lock >= SQLITE_LOCK_RESERVED && plain(file)->xFileSize(file, &size) == SQLITE_OK && at >= size;
}

static int checked_read(sqlite3_file *file, void *out, int n, sqlite3_int64 at)
{
    uint8_t copy[FTS_PAGE_BYTES], *page = n == FTS_PAGE_BYTES ? out : copy;
    sqlite3_int64 skip = at % FTS_PAGE_BYTES;

    if (at + n <= FILE_HEADER) /* read without a lock and before recovery, and later again with its page */
        return plain(file)->xRead(file, out, n, at);
    if (skip + n > FTS_PAGE_BYTES)
        return SQLITE_IOERR_DATA;
    int rc = plain(file)->xRead(file, page, FTS_PAGE_BYTES, at - skip);
    if (rc == SQLITE_IOERR_SHORT_READ ? page == out && is_new_page(file, at) : rc != SQLITE_OK)
        return rc;
    if (rc != SQLITE_OK || get_le64(page + USABLE) != page_checksum(page, at - skip))
        return SQLITE_IOERR_DATA;
    if (page == copy)
        memcpy(out, page + skip, (size_t)n);
    return SQLITE_OK;
}

/* When rows move to another page, SQLite leaves copies between the cell pointers and the cells, despite secure_delete. No other kind
 * of page starts with these bytes in a file below 1 TB (https://sqlite.org/fileformat2.html, 1.6). */
static void leaf_gap_erase(uint8_t *page)
{
    if (page[0] != INDEX_LEAF && page[0] != TABLE_LEAF)
        return;
    size_t from = LEAF_HEADER + 2 * (size_t)(page[3] << 8 | page[4]), end = (size_t)(page[5] << 8 | page[6]);
    if (from < end && end <= USABLE)
        memset(page + from, 0, end - from);
}

static int checked_write(sqlite3_file *file, const void *data, int n, sqlite3_int64 at)
{
    uint8_t page[FTS_PAGE_BYTES];

    if (n != FTS_PAGE_BYTES || at % FTS_PAGE_BYTES)
        return SQLITE_IOERR_DATA;
    memcpy(page, data, USABLE);
    leaf_gap_erase(page);
    put_le64(page + USABLE, page_checksum(page, at));
    return plain(file)->xWrite(file, page, n, at);
}

static int checked_open(sqlite3_vfs *, const char *name, sqlite3_file *file, int flags, int *flags_r)
{
    int rc = plain_vfs->xOpen(plain_vfs, name, file, flags, flags_r);
    if (rc != SQLITE_OK || !(flags & SQLITE_OPEN_MAIN_DB))
        return rc;
    struct checked_file *checked = (void *)((char *)file + plain_vfs->szOsFile);
    *checked = (struct checked_file){*file->pMethods, file->pMethods};
    checked->methods.iVersion = 1; /* no memory mapping, which would bypass the check */
    checked->methods.xRead = checked_read;
    checked->methods.xWrite = checked_write;
    file->pMethods = &checked->methods;
    return SQLITE_OK;
}

/* Readahead would double what a search reads. SQLite has no other way to reach its descriptors. */
static int open_without_readahead(const char *path, int flags, int mode)
{
    int fd = open(path, flags, mode);
    if (fd >= 0)
        posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
    return fd;
}

static void vfs_register(void)
{
    sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0); /* or every allocation takes a global lock */
    plain_vfs = sqlite3_vfs_find(NULL);
    if (!plain_vfs)
        mem_lacking(0);
    plain_vfs->xSetSystemCall(plain_vfs, "open", (sqlite3_syscall_ptr)open_without_readahead);
    checked_vfs = *plain_vfs;
    checked_vfs.zName = "merlion-checksums";
    checked_vfs.szOsFile += (int)sizeof(struct checked_file);
    checked_vfs.xOpen = checked_open;
    sqlite3_vfs_register(&checked_vfs, 0);
}

const char *fts_vfs(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    pthread_once(&once, vfs_register);
    return checked_vfs.zName;
}
