/* Data is written as stored deflate blocks (RFC 1951 3.2.4): readers that stream accept a data descriptor only after deflate. */
#include "protocol/zip/zip_writer.h"

#include "base/split.h"
#include "base/text.h"

#include <time.h>
#include <zlib.h>

enum {
    LOCAL_HEADER = 0x04034b50,
    DATA_DESCRIPTOR = 0x08074b50,
    DIRECTORY_HEADER = 0x02014b50,
    END_ZIP64 = 0x06064b50,
    END_LOCATOR = 0x07064b50,
    END = 0x06054b50,
    VERSION_DEFLATE = 20,
    VERSION_ZIP64 = 45,
    MADE_ON_UNIX = 3 << 8,
    FLAGS = 1 << 3 | 1 << 11, /* a data descriptor; UTF-8 */
    METHOD_DEFLATE = 8,
    EXTRA_TIME = 0x5455,
    EXTRA_TIME_SIZE = 9,
    EXTRA_ZIP64 = 1,
    EXTRA_ZIP64_SIZE = 12,
    DOS_EPOCH_S = 315532800,
    COMPONENT_MAX = 200,
};

/* ---- paths ---- */

/* CON, NUL, COM1 and so on, with any extension. */
static bool is_windows_device(struct slice name)
{
    const struct slice stem = slice_trim(slice_first(name, slice_find(name, '.')));
    return words_have("CON PRN AUX NUL", stem) ||
           (stem.n == 4 && words_have("COM LPT", slice_first(stem, 3)) && ascii_is_digit(stem.p[3]));
}

static void component_write(struct slice name, struct buf *out)
{
    size_t end = buf_len(out) + COMPONENT_MAX;
    for (size_t i = 0; i < name.n && (buf_len(out) < end || (name.p[i] & 0xc0) == 0x80); i++) {
        uint8_t c = name.p[i];
        bool is_edge = i == 0 || i + 1 == name.n || buf_len(out) + 1 >= end;
        if (c < ' ' || c == 0x7f || strchr("\\:*?\"<>|%", c) || (is_edge && (c == '.' || c == ' ')) ||
            (i == 0 && is_windows_device(name)))
            buf_printf(out, "%%%02X", c);
        else
            buf_append_byte(out, c);
    }
    buf_append_str(out, name.n ? "/" : "_/");
}

void zip_directory_path(struct slice name, struct buf *out)
{
    do {
        component_write(split_next(&name, '/'), out);
    } while (name.n);
}

/* ---- entries ---- */

static time_t seconds_of(const struct zip_writer *z)
{
    int64_t s = z->time_ms / 1000;
    return (time_t)(s < DOS_EPOCH_S ? DOS_EPOCH_S : s > INT32_MAX ? INT32_MAX : s);
}

/* From "version needed" to "last modified date". */
static void header_common_write(const struct zip_writer *z, struct buf *out)
{
    struct tm tm = {0};
    time_t seconds = seconds_of(z);
    gmtime_r(&seconds, &tm);
    buf_put_u16(out, z->start >= UINT32_MAX ? VERSION_ZIP64 : VERSION_DEFLATE);
    buf_put_u16(out, FLAGS);
    buf_put_u16(out, METHOD_DEFLATE);
    buf_put_u16(out, (uint16_t)(tm.tm_hour << 11 | tm.tm_min << 5 | tm.tm_sec / 2));
    buf_put_u16(out, (uint16_t)((tm.tm_year - 80) << 9 | (tm.tm_mon + 1) << 5 | tm.tm_mday));
}

static void extra_time_write(const struct zip_writer *z, struct buf *out)
{
    buf_put_u16(out, EXTRA_TIME);
    buf_put_u16(out, EXTRA_TIME_SIZE - 4);
    buf_put_u8(out, 1); /* the time of modification */
    buf_put_u32(out, (uint32_t)seconds_of(z));
}

void zip_entry_begin(struct zip_writer *z, struct slice path, int64_t time_ms, struct buf *out)
{
    static const uint8_t unknown_sizes[12];
    size_t before = buf_len(out);
    buf_append_slice(&z->path, path);
    z->time_ms = time_ms;
    z->start = z->offset;
    z->size = z->crc = 0;
    buf_put_u32(out, LOCAL_HEADER);
    header_common_write(z, out);
    buf_append(out, unknown_sizes, sizeof unknown_sizes);
    buf_put_u16(out, (uint16_t)path.n);
    buf_put_u16(out, EXTRA_TIME_SIZE);
    buf_append_slice(out, path);
    extra_time_write(z, out);
    z->offset += buf_len(out) - before;
    z->data_start = z->offset;
}

static void block_write(struct zip_writer *z, struct slice data, bool is_last, struct buf *out)
{
    buf_put_u8(out, is_last);
    buf_put_u16(out, (uint16_t)data.n);
    buf_put_u16(out, (uint16_t)~data.n);
    buf_append_slice(out, data);
    z->offset += 5 + data.n;
}

void zip_entry_write(struct zip_writer *z, struct slice data, struct buf *out)
{
    z->size += data.n;
    for (; data.n; data = slice_from(data, UINT16_MAX)) {
        struct slice block = slice_first(data, UINT16_MAX);
        z->crc = (uint32_t)crc32_z(z->crc, block.p, block.n);
        block_write(z, block, false, out);
    }
}

static void sizes_write(const struct zip_writer *z, struct buf *out)
{
    buf_put_u32(out, z->crc);
    buf_put_u32(out, (uint32_t)(z->offset - z->data_start));
    buf_put_u32(out, (uint32_t)z->size);
}

static uint32_t capped(uint64_t value, uint32_t max)
{
    return value < max ? (uint32_t)value : max;
}

static void directory_record_write(const struct zip_writer *z, struct buf *out)
{
    struct slice path = buf_slice(&z->path);
    bool is_far = z->start >= UINT32_MAX;
    buf_put_u32(out, DIRECTORY_HEADER);
    buf_put_u16(out, MADE_ON_UNIX | VERSION_ZIP64);
    header_common_write(z, out);
    sizes_write(z, out);
    buf_put_u16(out, (uint16_t)path.n);
    buf_put_u16(out, EXTRA_TIME_SIZE + (is_far ? EXTRA_ZIP64_SIZE : 0));
    buf_put_u16(out, 0); /* comment */
    buf_put_u32(out, 0); /* disk, internal attributes */
    buf_put_u32(out, path.n && path.p[path.n - 1] == '/' ? 040700U << 16 | 0x10 : 0100600U << 16);
    buf_put_u32(out, capped(z->start, UINT32_MAX));
    buf_append_slice(out, path);
    extra_time_write(z, out);
    if (!is_far)
        return;
    buf_put_u16(out, EXTRA_ZIP64);
    buf_put_u16(out, EXTRA_ZIP64_SIZE - 4);
    buf_put_u64(out, z->start);
}

void zip_entry_end(struct zip_writer *z, struct buf *out, struct buf *directory)
{
    size_t before = buf_len(directory);
    block_write(z, SLICE_LITERAL(""), true, out);
    buf_put_u32(out, DATA_DESCRIPTOR);
    sizes_write(z, out);
    directory_record_write(z, directory);
    z->offset += 16;
    z->directory_bytes += buf_len(directory) - before;
    z->entries++;
    buf_clear(&z->path);
}

/* ---- the end ---- */

static void end_zip64_write(const struct zip_writer *z, struct buf *out)
{
    buf_put_u32(out, END_ZIP64);
    buf_put_u64(out, 44); /* the size of the rest */
    buf_put_u16(out, MADE_ON_UNIX | VERSION_ZIP64);
    buf_put_u16(out, VERSION_ZIP64);
    buf_put_u64(out, 0); /* disks */
    buf_put_u64(out, z->entries);
    buf_put_u64(out, z->entries);
    buf_put_u64(out, z->directory_bytes);
    buf_put_u64(out, z->offset);
    buf_put_u32(out, END_LOCATOR);
    buf_put_u32(out, 0);
    buf_put_u64(out, z->offset + z->directory_bytes);
    buf_put_u32(out, 1);
}

void zip_end(const struct zip_writer *z, struct buf *out)
{
    if (z->entries >= UINT16_MAX || z->offset >= UINT32_MAX || z->directory_bytes >= UINT32_MAX)
        end_zip64_write(z, out);
    buf_put_u32(out, END);
    buf_put_u32(out, 0); /* disks */
    buf_put_u16(out, (uint16_t)capped(z->entries, UINT16_MAX));
    buf_put_u16(out, (uint16_t)capped(z->entries, UINT16_MAX));
    buf_put_u32(out, capped(z->directory_bytes, UINT32_MAX));
    buf_put_u32(out, capped(z->offset, UINT32_MAX));
    buf_put_u16(out, 0); /* comment */
}

void zip_writer_close(struct zip_writer *z)
{
    buf_close(&z->path);
}
