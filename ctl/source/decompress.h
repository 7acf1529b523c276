/* Decompression of stored mail: gzip, LZ4 and zstd, recognized by their first bytes. No I/O; one thread per decompressor. */
#ifndef CTL_SOURCE_DECOMPRESS_H
#define CTL_SOURCE_DECOMPRESS_H

#include "base/buf.h"
#include "base/err.h"

enum compression {
    COMPRESSION_NONE,
    COMPRESSION_GZIP,
    COMPRESSION_LZ4,         /* the frame format of lz4(1) */
    COMPRESSION_DOVECOT_LZ4, /* Dovecot's own container */
    COMPRESSION_ZSTD,
    /* Recognized only to name the cause: */
    COMPRESSION_BZIP2,
    COMPRESSION_XZ,
    COMPRESSION_LZ4_LEGACY,
    COMPRESSION_ZIP,
    COMPRESSION_DOVECOT_ENCRYPTED,
};

enum compression compression_detect(struct slice start);
/* Why such a file cannot be read and what to do about it, as static text. NULL if it can be read. */
const char *compression_refusal(enum compression kind);

struct decompressor;
/* kind is not COMPRESSION_NONE and has no refusal. Concatenated streams are read as one. */
struct decompressor *decompressor_new(enum compression kind);
void decompressor_free(struct decompressor **d); /* NULL is allowed */
/* Consumes from *in and appends at most `most` (> 0) bytes to out. If it appends nothing, all of *in is consumed. Returns 0, or
 * ERR_CORRUPT; what was appended before the error is kept. */
int decompressor_feed(struct decompressor *d, struct slice *in, size_t most, struct buf *out);
/* After the last input, once a feed has appended nothing: false means that the input is truncated. */
bool decompressor_is_complete(const struct decompressor *d);

/* Replaces a whole file in `data` with its decompressed content; a file that is not compressed stays as it is. Returns 0,
 * ERR_TOOBIG (more than max bytes), ERR_CORRUPT or ERR_INVALID (see compression_refusal). On failure, data is unchanged and *why_r
 * is static text for the operator. */
int decompress_whole(struct buf *data, uint64_t max, const char **why_r);

#endif
