/* Decompresses a report: gzip (RFC 1952), or a zip archive with one file. */
#include "protocol/report/internal.h"

#include <zip.h>
#define ZLIB_CONST
#include <zlib.h>

enum { CHUNK = 64 * 1024 };

static int too_big(struct err_detail *e)
{
    return err_set(e, ERR_TOOBIG, "larger than %d MiB when decompressed", REPORT_XML_MAX >> 20);
}

/* Bytes after the end of the stream are ignored: some reporters append a line end. */
static int gzip_read(struct slice file, struct buf *out, struct err_detail *e)
{
    z_stream z = {.next_in = file.p, .avail_in = (uInt)file.n};
    int rc = Z_OK;
    if (inflateInit2(&z, MAX_WBITS + 16) != Z_OK)
        mem_lacking(0);
    while (rc == Z_OK && buf_len(out) <= REPORT_XML_MAX) {
        z.next_out = buf_reserve(out, CHUNK);
        z.avail_out = CHUNK;
        rc = inflate(&z, Z_NO_FLUSH);
        buf_commit(out, CHUNK - z.avail_out);
    }
    inflateEnd(&z);
    if (buf_len(out) > REPORT_XML_MAX)
        return too_big(e);
    return rc == Z_STREAM_END ? 0 : err_set(e, ERR_PROTOCOL, "damaged gzip data");
}

static int zip_member_read(zip_t *archive, struct buf *out, struct err_detail *e)
{
    zip_stat_t member;
    if (zip_get_num_entries(archive, 0) != 1 || zip_stat_index(archive, 0, 0, &member))
        return err_set(e, ERR_PROTOCOL, "the zip archive must contain exactly one file");
    if (member.comp_method != ZIP_CM_STORE && member.comp_method != ZIP_CM_DEFLATE)
        return err_set(e, ERR_PROTOCOL, "unsupported zip compression method");
    zip_file_t *file = zip_fopen_index(archive, 0, 0);
    if (!file)
        return err_set(e, ERR_PROTOCOL, "damaged or encrypted zip archive");
    zip_int64_t n = 0;
    while (buf_len(out) <= REPORT_XML_MAX && (n = zip_fread(file, buf_reserve(out, CHUNK), CHUNK)) > 0)
        buf_commit(out, (size_t)n);
    zip_fclose(file);
    if (buf_len(out) > REPORT_XML_MAX)
        return too_big(e);
    return n == 0 ? 0 : err_set(e, ERR_PROTOCOL, "damaged zip archive");
}

static int zip_read(struct slice file, struct buf *out, struct err_detail *e)
{
    zip_source_t *source = zip_source_buffer_create(file.p, file.n, 0, NULL);
    if (!source)
        mem_lacking(0);
    zip_t *archive = zip_open_from_source(source, ZIP_RDONLY, NULL);
    if (!archive) {
        zip_source_free(source);
        return err_set(e, ERR_PROTOCOL, "damaged zip archive");
    }
    int rc = zip_member_read(archive, out, e);
    zip_discard(archive);
    return rc;
}

int report_unpack(struct slice file, struct buf *storage, struct slice *plain_r, struct err_detail *e)
{
    bool is_gzip = slice_eq(slice_first(file, 2), SLICE_LITERAL("\x1f\x8b"));
    *plain_r = file;
    if (file.n > REPORT_XML_MAX)
        return too_big(e);
    if (!is_gzip && !slice_eq(slice_first(file, 2), SLICE_LITERAL("PK")))
        return 0;
    int rc = is_gzip ? gzip_read(file, storage, e) : zip_read(file, storage, e);
    *plain_r = buf_slice(storage);
    return rc;
}
