#include "node/runtime/gzip.h"

#include "base/err.h"

#include <zlib.h>

void gzip_compress(struct slice in, struct buf *out)
{
    z_stream z = {.next_in = (Bytef *)(uintptr_t)in.p, .avail_in = (uInt)in.n};
    ENSURE(deflateInit2(&z, Z_DEFAULT_COMPRESSION, Z_DEFLATED, MAX_WBITS + 16 /* gzip */, 8, Z_DEFAULT_STRATEGY) ==
           Z_OK);
    size_t most = deflateBound(&z, in.n);
    z.next_out = buf_reserve(out, most);
    z.avail_out = (uInt)most;
    ENSURE(deflate(&z, Z_FINISH) == Z_STREAM_END);
    buf_commit(out, most - z.avail_out);
    deflateEnd(&z);
}
