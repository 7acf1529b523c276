/* Conversion between lines of base64 (RFC 4648 section 4, without padding) and their packed form, for the block codec
 * (block.h). A line has `width` characters and ends with CRLF, or with the buffer. Each group of four characters packs into
 * three bytes; the up to three characters that remain are copied. Pure; any thread. */
#ifndef STORE_BODIES_BASE64_LINES_H
#define STORE_BODIES_BASE64_LINES_H

#include "base/slice.h"

static inline size_t base64_line_packed_size(size_t width)
{
    return width - width / 4;
}

/* Implementations give identical results. `width` is at least 4. */
struct base64_lines {
    /* Packs the lines at the start of `text`, up to the first one that has another width or a character outside the
     * alphabet. Returns their number. `out` has room for text.n bytes, all of which may be overwritten. */
    size_t (*pack)(struct slice text, size_t width, uint8_t *out);
    /* The reverse: fills exactly `n` bytes of `out`. They are whole lines, of which the last may lack its CRLF. */
    void (*unpack)(const uint8_t *packed, size_t width, uint8_t *out, size_t n);
};

const struct base64_lines *base64_lines_portable(void);
/* The fastest implementation for this processor: AVX2, or the portable one. */
const struct base64_lines *base64_lines_best(void);

#endif
