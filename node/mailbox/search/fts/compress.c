/* Zstandard, for blocks of text and for the blobs that every search reads. */
#include "node/mailbox/search/fts/internal.h"

enum { PLAIN_MAX = 8 << 20, BLOB_LEVEL = 1 };

void fts_compress(struct fts *f, struct slice in, int level, struct buf *out)
{
    size_t room = ZSTD_compressBound(in.n);

    if (!f->compressor && !(f->compressor = ZSTD_createCCtx()))
        mem_lacking(0);
    size_t n = ZSTD_compressCCtx(f->compressor, buf_reserve(out, room), room, in.p, in.n, level);
    if (ZSTD_isError(n))
        mem_lacking(0);
    buf_commit(out, n);
}

void fts_decompress(struct fts *f, struct slice in, struct buf *out)
{
    unsigned long long n = ZSTD_getFrameContentSize(in.p, in.n);

    if (!f->decompressor && !(f->decompressor = ZSTD_createDCtx()))
        mem_lacking(0);
    if (n <= PLAIN_MAX && ZSTD_decompressDCtx(f->decompressor, buf_reserve(out, n), n, in.p, in.n) == n)
        buf_commit(out, n);
    else
        fts_fail(f, ERR_CORRUPT);
}

void fts_compressed_get(struct fts *f, int64_t id, struct buf *out)
{
    struct buf compressed = {0};

    fts_blob_get(f, id, &compressed);
    if (buf_len(&compressed) > 0)
        fts_decompress(f, buf_slice(&compressed), out);
    buf_close(&compressed);
}

void fts_compressed_put(struct fts *f, int64_t id, struct slice data)
{
    struct buf compressed = {0};

    fts_compress(f, data, BLOB_LEVEL, &compressed);
    fts_blob_put(f, id, buf_slice(&compressed));
    buf_close(&compressed);
}
