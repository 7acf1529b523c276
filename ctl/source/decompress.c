#include "ctl/source/decompress.h"

#include "base/mem.h"
#include "base/text.h"

#define ZLIB_CONST
#include <lz4.h>
#include <lz4frame.h>
#include <zlib.h>
#include <zstd.h>

/* Dovecot's LZ4 container, with big-endian numbers:  magic  largest-chunk(4)  *( length(4) LZ4-block ) */
#define DOVECOT_LZ4_MAGIC "Dovecot-LZ4\x0d\x2a\x9b\xc5"
enum { DOVECOT_HEADER_SIZE = sizeof DOVECOT_LZ4_MAGIC - 1 + 4, DOVECOT_CHUNK_MAX = 1 << 20, STEP_MAX = 1 << 18 };

struct decompressor {
    enum compression kind;
    bool is_complete; /* at the end of a stream */
    z_stream gzip;
    LZ4F_dctx *lz4;
    ZSTD_DCtx *zstd;
    /* Dovecot's LZ4: */
    uint32_t chunk_max, block_size; /* 0: not read yet */
    struct buf held, chunk;         /* an incomplete header, length or block; output that has not been taken */
};

enum compression compression_detect(struct slice start)
{
    if (slice_starts(start, SLICE_LITERAL("\x1f\x8b")))
        return COMPRESSION_GZIP;
    if (slice_starts(start, SLICE_LITERAL("\x04\x22\x4d\x18")))
        return COMPRESSION_LZ4;
    if (slice_starts(start, SLICE_LITERAL(DOVECOT_LZ4_MAGIC)))
        return COMPRESSION_DOVECOT_LZ4;
    /* pzstd starts with a skippable frame. */
    if (slice_starts(start, SLICE_LITERAL("\x28\xb5\x2f\xfd")) ||
        slice_starts(start, SLICE_LITERAL("\x50\x2a\x4d\x18")))
        return COMPRESSION_ZSTD;
    if (slice_starts(start, SLICE_LITERAL("BZh")) && slice_starts(slice_from(start, 4), SLICE_LITERAL("1AY&SY")))
        return COMPRESSION_BZIP2;
    if (slice_starts(start, SLICE_LITERAL("\xfd\x37zXZ\0")))
        return COMPRESSION_XZ;
    if (slice_starts(start, SLICE_LITERAL("\x02\x21\x4c\x18")))
        return COMPRESSION_LZ4_LEGACY;
    if (slice_starts(start, SLICE_LITERAL("PK\x03\x04")))
        return COMPRESSION_ZIP;
    return slice_starts(start, SLICE_LITERAL("CRYPTED\x03\x07")) ? COMPRESSION_DOVECOT_ENCRYPTED : COMPRESSION_NONE;
}

const char *compression_refusal(enum compression kind)
{
    switch (kind) {
    case COMPRESSION_BZIP2:
        return "compressed with bzip2, which is not supported: decompress it with bunzip2, or import over IMAP";
    case COMPRESSION_XZ:
        return "compressed with xz, which is not supported: decompress it with unxz, or import over IMAP";
    case COMPRESSION_LZ4_LEGACY:
        return "compressed in the legacy LZ4 format (lz4 -l), which is not supported: decompress it with unlz4";
    case COMPRESSION_ZIP:
        return "a zip archive: extract it with unzip and import its contents";
    case COMPRESSION_DOVECOT_ENCRYPTED:
        return "encrypted by Dovecot's mail_crypt plugin: import over IMAP instead";
    default:
        return NULL;
    }
}

struct decompressor *decompressor_new(enum compression kind)
{
    struct decompressor *d = mem_zalloc(sizeof *d);
    ENSURE(kind != COMPRESSION_NONE && !compression_refusal(kind));
    d->kind = kind;
    if (kind == COMPRESSION_GZIP && inflateInit2(&d->gzip, 16 + MAX_WBITS) != Z_OK)
        mem_lacking(0);
    if (kind == COMPRESSION_LZ4 && LZ4F_isError(LZ4F_createDecompressionContext(&d->lz4, LZ4F_VERSION)))
        mem_lacking(0);
    if (kind == COMPRESSION_ZSTD)
        d->zstd = ZSTD_createDCtx();
    if (kind == COMPRESSION_ZSTD && !d->zstd)
        mem_lacking(0);
    return d;
}

void decompressor_free(struct decompressor **dp)
{
    struct decompressor *d = PTR_TAKE(*dp);
    if (!d)
        return;
    if (d->kind == COMPRESSION_GZIP)
        inflateEnd(&d->gzip);
    LZ4F_freeDecompressionContext(d->lz4);
    ZSTD_freeDCtx(d->zstd);
    buf_close(&d->held);
    buf_close(&d->chunk);
    mem_free(d);
}

static int gzip_step(struct decompressor *d, struct slice *in, size_t most, struct buf *out)
{
    while (d->is_complete && in->n && in->p[0] == 0) /* padding, which gzip(1) ignores too */
        *in = slice_from(*in, 1);
    if (d->is_complete && in->n == 0)
        return 0;
    if (d->is_complete)
        inflateReset(&d->gzip);
    struct slice piece = slice_first(*in, STEP_MAX);
    d->gzip.next_in = piece.p;
    d->gzip.avail_in = (uInt)piece.n;
    d->gzip.next_out = buf_reserve(out, most);
    d->gzip.avail_out = (uInt)most;
    int rc = inflate(&d->gzip, Z_NO_FLUSH);
    buf_commit(out, most - d->gzip.avail_out);
    *in = slice_from(*in, piece.n - d->gzip.avail_in);
    d->is_complete = rc == Z_STREAM_END;
    return rc == Z_OK || rc == Z_STREAM_END || rc == Z_BUF_ERROR ? 0 : ERR_CORRUPT;
}

static int lz4_step(struct decompressor *d, struct slice *in, size_t most, struct buf *out)
{
    size_t used = in->n, made = most;
    size_t wanted =
        LZ4F_decompress(d->lz4, buf_reserve(out, most), &made, in->n ? in->p : (const uint8_t *)"", &used, NULL);
    if (LZ4F_isError(wanted))
        return ERR_CORRUPT;
    buf_commit(out, made);
    *in = slice_from(*in, used);
    if (used || made)
        d->is_complete = wanted == 0;
    return 0;
}

static int zstd_step(struct decompressor *d, struct slice *in, size_t most, struct buf *out)
{
    ZSTD_inBuffer from = {in->p, in->n, 0};
    ZSTD_outBuffer to = {buf_reserve(out, most), most, 0};
    if (d->is_complete && in->n == 0)
        return 0;
    size_t wanted = ZSTD_decompressStream(d->zstd, &to, &from);
    if (ZSTD_isError(wanted))
        return ERR_CORRUPT;
    buf_commit(out, to.pos);
    *in = slice_from(*in, from.pos);
    d->is_complete = wanted == 0;
    return 0;
}

/* d->held is a whole header, length or block. */
static int dovecot_unit_take(struct decompressor *d)
{
    struct slice unit = buf_slice(&d->held);
    ENSURE(unit.p);
    if (d->chunk_max == 0) {
        d->chunk_max = get_be32(unit.p + unit.n - 4);
        return d->chunk_max > 0 && d->chunk_max <= DOVECOT_CHUNK_MAX ? 0 : ERR_CORRUPT;
    }
    if (d->block_size == 0) {
        d->block_size = get_be32(unit.p);
        return d->block_size > 0 && d->block_size <= LZ4_COMPRESSBOUND(DOVECOT_CHUNK_MAX) ? 0 : ERR_CORRUPT;
    }
    int n = LZ4_decompress_safe((const char *)unit.p, (char *)buf_reserve(&d->chunk, d->chunk_max), (int)unit.n,
                                (int)d->chunk_max);
    if (n < 0)
        return ERR_CORRUPT;
    buf_commit(&d->chunk, (size_t)n);
    d->block_size = 0;
    return 0;
}

static int dovecot_step(struct decompressor *d, struct slice *in, size_t most, struct buf *out)
{
    int rc = 0;
    if (buf_len(&d->chunk) == 0) {
        size_t unit = d->chunk_max == 0 ? DOVECOT_HEADER_SIZE : d->block_size == 0 ? 4 : d->block_size;
        struct slice piece = slice_first(*in, unit - buf_len(&d->held));
        buf_append_slice(&d->held, piece);
        *in = slice_from(*in, piece.n);
        if (buf_len(&d->held) == unit) {
            rc = dovecot_unit_take(d);
            buf_truncate(&d->held, 0);
        }
    }
    struct slice ready = slice_first(buf_slice(&d->chunk), most);
    buf_append_slice(out, ready);
    buf_consume(&d->chunk, ready.n);
    d->is_complete = d->chunk_max > 0 && d->block_size == 0 && buf_len(&d->held) == 0;
    return rc;
}

int decompressor_feed(struct decompressor *d, struct slice *in, size_t most, struct buf *out)
{
    size_t before = buf_len(out);
    int rc;
    most = most < STEP_MAX ? most : STEP_MAX;
    do
        rc = d->kind == COMPRESSION_GZIP   ? gzip_step(d, in, most, out)
             : d->kind == COMPRESSION_LZ4  ? lz4_step(d, in, most, out)
             : d->kind == COMPRESSION_ZSTD ? zstd_step(d, in, most, out)
                                           : dovecot_step(d, in, most, out);
    while (rc == 0 && in->n && buf_len(out) == before);
    return rc;
}

bool decompressor_is_complete(const struct decompressor *d)
{
    return d->is_complete;
}

int decompress_whole(struct buf *data, uint64_t max, const char **why_r)
{
    struct slice in = buf_slice(data);
    enum compression kind = compression_detect(in);
    *why_r = compression_refusal(kind);
    if (kind == COMPRESSION_NONE || *why_r)
        return *why_r ? ERR_INVALID : 0;
    struct decompressor *d = decompressor_new(kind);
    struct buf out = {0};
    size_t before;
    int rc;
    do {
        before = buf_len(&out);
        rc = decompressor_feed(d, &in, STEP_MAX, &out);
    } while (rc == 0 && buf_len(&out) > before && buf_len(&out) <= max);
    if (rc) {
        *why_r = "the compressed data is corrupt";
    } else if (buf_len(&out) > max) {
        *why_r = "the message exceeds this node's size limit: see [limits] message_size_mb";
        rc = ERR_TOOBIG;
    } else if (!decompressor_is_complete(d)) {
        *why_r = "the compressed data is truncated";
        rc = ERR_CORRUPT;
    }
    decompressor_free(&d);
    buf_close(rc ? &out : data);
    if (rc == 0)
        *data = out;
    return rc;
}
