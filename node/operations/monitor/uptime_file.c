#include "node/operations/monitor/uptime_file.h"

#include "base/err.h"
#include "base/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <zlib.h>

enum { VERSION = 1, CRC_SIZE = 4, FILE_MAX = UPTIME_PENDING_MAX + 1024 };

static uint32_t crc_of(struct slice bytes)
{
    return (uint32_t)crc32_z(0, bytes.p, bytes.n);
}

void uptime_file_encode(const struct uptime_file *f, struct buf *out)
{
    size_t start = buf_len(out);
    buf_put_u8(out, VERSION);
    buf_put_u64(out, f->cluster_id);
    buf_put_u64(out, (uint64_t)f->measured_s);
    buf_put_u8(out, f->is_gap_explained);
    buf_put_bytes(out, slice_str(f->release));
    buf_append_slice(out, buf_slice(&f->series));
    buf_put_u32(out, crc_of(slice_from(buf_slice(out), start)));
}

static int decode(struct slice bytes, struct uptime_file *f_r)
{
    struct reader in = {.in = slice_first(bytes, bytes.n - CRC_SIZE)};
    if (bytes.n < CRC_SIZE || crc_of(in.in) != get_le32(bytes.p + in.in.n) || read_u8(&in) != VERSION)
        return ERR_CORRUPT;
    struct uptime_file f = {.cluster_id = read_u64(&in)};
    f.measured_s = (int64_t)read_u64(&in);
    f.is_gap_explained = read_u8(&in);
    struct slice release = read_bytes(&in, sizeof f.release - 1);
    if (in.failed)
        return ERR_CORRUPT;
    memcpy(f.release, release.p, release.n);
    buf_append_slice(&f.series, in.in);
    *f_r = f;
    return 0;
}

int uptime_file_save(const char *data_dir, struct slice encoded)
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/uptime", data_dir);
    return err_from_errno(file_replace(path, encoded, FILE_DURABLE));
}

int uptime_file_load(const char *data_dir, struct uptime_file *f_r)
{
    char path[PATH_MAX];
    struct buf bytes = {0};
    (void)snprintf(path, sizeof path, "%s/uptime", data_dir);
    uint8_t *start = buf_reserve(&bytes, FILE_MAX);
    ssize_t n = file_read_start(AT_FDCWD, path, start, FILE_MAX);
    int rc = n < 0 ? err_from_errno(errno) : decode(slice_make(start, (size_t)n), f_r);
    buf_close(&bytes);
    return rc;
}
