/* The catalog of an encrypted backup: which objects hold which parts of its files, and which objects are to be deleted.
 * Pure. Stored little-endian, as a header in the clear and a body that is encrypted with the header as its context:
 *
 *   header   0  "MLC" and the version, 1     24  16 random bytes
 *            4  u32  id of the storage key   40  u64  size of the body's plaintext
 *            8  u64  generation              48  u64  XXH3 of bytes 0 to 47
 *           16  u64  writer
 *   body        u64 cluster id
 *               u32 count, then for each extent: u32 length and the path, u64 writer, u32 number, u32 key id, u32 size
 *               u32 count, then for each range of garbage: u64 writer, u32 from, u32 to, u8 reserved
 *
 * Version 2 is compact. An extent starts with a byte whose bits 0 to 3 say which of path, object, key id and size follow. Otherwise
 * it has the path and key of the one before, the next object, and EXTENT_MAX. A path is u8 the length of what it shares with the
 * one before, u8 length and the rest.
 */
#ifndef STORE_BACKUP_CATALOG_H
#define STORE_BACKUP_CATALOG_H

#include "base/buf.h"
#include "base/err.h"

enum { CATALOG_HEADER_SIZE = 56, CATALOG_SALT_SIZE = 16, CATALOG_PATH = 64, EXTENT_MAX = 16 << 20 };

struct catalog_header {
    uint32_t key;
    uint64_t generation;
    uint64_t writer; /* random; one for each run */
    uint8_t salt[CATALOG_SALT_SIZE];
    uint64_t size;
    bool compact; /* of one that was read: it has version 2. No other is written */
};
void catalog_header_write(const struct catalog_header *h, struct buf *out);
/* From the start of `stored`. ERR_CORRUPT, ERR_VERSION. */
int catalog_header_read(struct slice stored, struct catalog_header *h_r);
/* By generation, then by writer. */
bool catalog_header_is_newer(const struct catalog_header *a, const struct catalog_header *b);

struct object_id {
    uint64_t writer;
    uint32_t number;
};
/* One object, and the part of a file that it holds. */
struct extent {
    char path[CATALOG_PATH];
    uint64_t offset;
    struct object_id object;
    uint32_t key, size;
};
/* The objects of a writer with numbers in [from, to). They may or may not exist. */
struct garbage {
    uint64_t writer;
    uint32_t from, to;
    bool reserved; /* the writer may still have been uploading one of them */
};
struct catalog {
    uint64_t cluster;
    struct extent *extents; /* by path and offset */
    size_t extent_n, extent_cap;
    struct garbage *garbage;
    size_t garbage_n, garbage_cap;
};
void catalog_close(struct catalog *c); /* all zero is an empty one */
void catalog_write(const struct catalog *c, struct buf *out);
int catalog_read(struct slice plain, bool compact, struct catalog *c_r); /* ERR_CORRUPT; nothing to close then */

/* Where a function takes a path that ends with "/", it means all files below that directory. */

/* The index of the first extent whose path is not before `path`. */
size_t catalog_seek(const struct catalog *c, const char *path);
bool catalog_has(const struct catalog *c, const char *path);
uint64_t catalog_file_size(const struct catalog *c, const char *path);
/* The extent that holds a byte of a file, or NULL. Valid until the catalog changes. */
const struct extent *catalog_find(const struct catalog *c, const char *path, uint64_t at);
/* Adds an extent at the end of its file; x->offset is ignored. */
void catalog_append(struct catalog *c, const struct extent *x);
/* The objects become garbage. */
void catalog_remove(struct catalog *c, const char *path);
/* Replaces what is at `to`. */
void catalog_rename(struct catalog *c, const char *from, const char *to);
void catalog_garbage_add(struct catalog *c, struct garbage g);

#endif
