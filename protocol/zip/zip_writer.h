/* Writes a ZIP archive (PKWARE APPNOTE 6.3) as a stream, without compression, and with ZIP64 records where it needs them. Pure.
 *
 *   (zip_entry_begin, zip_entry_write..., zip_entry_end)...  the collected directory records  zip_end
 *
 * A reader finds the entries by the records at the end, so it rejects an archive that was cut off.
 *
 * libarchive does not stream these records: it keeps them in memory (93 MB for a million messages), and writes them in one call. */
#ifndef PROTOCOL_ZIP_ZIP_WRITER_H
#define PROTOCOL_ZIP_ZIP_WRITER_H

#include "base/buf.h"

#define ZIP_ENTRY_MAX UINT32_C(0xf0000000) /* bytes */

/* All zero is an empty archive. */
struct zip_writer {
    uint64_t offset; /* bytes of all entries */
    uint64_t entries, directory_bytes;
    /* The entry in progress. */
    struct buf path; /* empty: there is none */
    int64_t time_ms;
    uint64_t start, data_start, size;
    uint32_t crc;
};

/* Appends a "/"-separated name as a relative path that ends with "/", and that stays inside the target directory on any system.
 * What Windows or a path would misread is written as %XX, and long components are cut. Different names may give one path. */
void zip_directory_path(struct slice name, struct buf *out);

/* path: UTF-8, less than 64 KiB; that of a directory ends with "/". time_ms: since the epoch. */
void zip_entry_begin(struct zip_writer *z, struct slice path, int64_t time_ms, struct buf *out);
/* At most ZIP_ENTRY_MAX bytes in all. */
void zip_entry_write(struct zip_writer *z, struct slice data, struct buf *out);
/* Appends the entry's record to `directory`. */
void zip_entry_end(struct zip_writer *z, struct buf *out, struct buf *directory);
void zip_end(const struct zip_writer *z, struct buf *out);
void zip_writer_close(struct zip_writer *z);

#endif
