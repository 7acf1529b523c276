/* The block codec: how up to BLOB_BLOCK bytes of a body are stored in its record (record.h). Pure; any thread.
 *
 * A stored block that is as long as its content is the content itself. A shorter one is an LZ4 block or the
 * base64 form. No LZ4 block starts with that form's marker, which would be a match at offset 0 of
 * the output. Numbers are little-endian.
 *
 *    0  u8   marker, 1
 *    1  u8   number of runs, at least 1
 *    2  u32  stored length of the binary stream
 *    6  ...  binary stream: the lines of all runs, packed (base64_lines.h)
 *       ...  for each run: u32 bytes of text since the previous run, u32 characters per line, u32 lines
 *       ...  text stream: all bytes outside the runs
 *
 * A run is a sequence of base64 lines of one width. Each line includes its CRLF, except one that ends with the block. A
 * stream is an LZ4 block if that is shorter, and otherwise its bytes. */
#ifndef STORE_BODIES_BLOCK_H
#define STORE_BODIES_BLOCK_H

#include "base/slice.h"

/* No block expands by more, so a short record cannot ask for much memory. */
enum { BLOCK_RATIO_MAX = 255 };

/* The room that block_encode needs for n bytes. */
size_t block_encode_room(size_t n);
/* Encodes 1 to BLOB_BLOCK bytes. Returns the stored length, at most content.n. */
size_t block_encode(struct slice content, uint8_t *out);
/* Decodes untrusted input into exactly n bytes, 1 to BLOB_BLOCK. 0 or ERR_CORRUPT. */
int block_decode(struct slice stored, uint8_t *out, size_t n);

#endif
