/* Zstandard, for blocks of text and for the blobs that every search reads. */
#include "node/mailbox/search/fts/internal.h"

enum { PLAIN_MAX = 8 << 20, FAST_LEVEL = 1, DICTIONARY_LEVEL = 3, DICTIONARY_HASH_LOG = 18 };

static size_t checked(size_t result)
{
    if (ZSTD_isError(result))
        mem_lacking(0);
    return result;
}

static ZSTD_CCtx *compressor_new(int level)
{
    ZSTD_CCtx *c = ZSTD_createCCtx();

    if (!c)
        mem_lacking(0);
    checked(ZSTD_CCtx_setParameter(c, ZSTD_c_compressionLevel, level));
    return c;
}

ZSTD_CCtx *fts_compressor_new(struct slice dictionary)
{
    ZSTD_CCtx *c = compressor_new(DICTIONARY_LEVEL);

    checked(ZSTD_CCtx_setParameter(c, ZSTD_c_hashLog, DICTIONARY_HASH_LOG));
    checked(ZSTD_CCtx_loadDictionary(c, dictionary.p, dictionary.n));
    return c;
}

void fts_compress_with(ZSTD_CCtx *compressor, struct slice in, struct buf *out)
{
    size_t room = ZSTD_compressBound(in.n);
    buf_commit(out, checked(ZSTD_compress2(compressor, buf_reserve(out, room), room, in.p, in.n)));
}

void fts_compress(struct fts *f, struct slice in, struct buf *out)
{
    if (!f->compressor)
        f->compressor = compressor_new(FAST_LEVEL);
    fts_compress_with(f->compressor, in, out);
}

/* A dictionary that directly precedes the output is the fastest. */
static void decompress(struct fts *f, struct slice in, size_t dictionary_n, struct buf *out)
{
    unsigned long long n = ZSTD_getFrameContentSize(in.p, in.n);

    if (!f->decompressor && !(f->decompressor = ZSTD_createDCtx()))
        mem_lacking(0);
    uint8_t *to = n <= PLAIN_MAX ? buf_reserve(out, n + 1) : NULL;
    if (to && ZSTD_decompress_usingDict(f->decompressor, to, n, in.p, in.n, to - dictionary_n, dictionary_n) == n)
        buf_commit(out, n);
    else
        fts_fail(f, ERR_CORRUPT);
}

void fts_decompress(struct fts *f, struct slice in, struct buf *out)
{
    decompress(f, in, 0, out);
}

void fts_decompress_after(struct fts *f, struct slice in, struct buf *out)
{
    decompress(f, in, buf_len(out), out);
}

void fts_compressed_get(struct fts *f, int64_t id, struct buf *out)
{
    AUTO_BUF compressed = {};

    fts_blob_get(f, id, &compressed);
    if (buf_len(&compressed) > 0)
        fts_decompress(f, buf_slice(&compressed), out);
}

void fts_compressed_put(struct fts *f, int64_t id, struct slice data)
{
    AUTO_BUF compressed = {};

    fts_compress(f, data, &compressed);
    fts_blob_put(f, id, buf_slice(&compressed));
}
