#include "node/core/runtime/gzip.h"

#include "base/err.h"
#include "base/mem.h"

#include <zlib.h>

enum { PIECE_BYTES = 16 * 1024 };

struct gzip_stream {
    z_stream z;
};

static struct gzip_stream *stream_new(int level)
{
    struct gzip_stream *s = mem_zalloc(sizeof *s);
    if (deflateInit2(&s->z, level, Z_DEFLATED, MAX_WBITS + 16 /* gzip */, 8, Z_DEFAULT_STRATEGY) != Z_OK)
        mem_lacking(0);
    return s;
}

struct gzip_stream *gzip_stream_new(void)
{
    return stream_new(Z_BEST_SPEED);
}

void gzip_stream_write(struct gzip_stream *s, struct slice in, bool is_last, struct buf *out)
{
    s->z.next_in = (Bytef *)(uintptr_t)in.p;
    s->z.avail_in = (uInt)in.n;
    do {
        s->z.next_out = buf_reserve(out, PIECE_BYTES);
        s->z.avail_out = PIECE_BYTES;
        ENSURE(deflate(&s->z, is_last ? Z_FINISH : Z_NO_FLUSH) != Z_STREAM_ERROR);
        buf_commit(out, PIECE_BYTES - s->z.avail_out);
    } while (s->z.avail_out == 0);
}

void gzip_stream_free(struct gzip_stream **s)
{
    if (*s)
        deflateEnd(&(*s)->z);
    mem_free(PTR_TAKE(*s));
}

void gzip_compress(struct slice in, struct buf *out)
{
    struct gzip_stream *s = stream_new(Z_DEFAULT_COMPRESSION);
    gzip_stream_write(s, in, true, out);
    gzip_stream_free(&s);
}
