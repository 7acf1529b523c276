/* Corrupts files that the real writers have made. In a program with corrupt.c, checksums are constant and AES-GCM copies its input,
 * so that an edit reaches the parsers behind them. Editing a checksum or a tag still fails its check. One thread. */
#ifndef FUZZ_CORRUPT_H
#define FUZZ_CORRUPT_H

#include "base/buf.h"
#include "tests/fuzz/fuzz.h"

/* Appends file `index` of `count` to the empty `out`, with the edits that are meant for it. An edit is u8 file, u8 kind, u16 offset,
 * u8 length, and that many bytes. */
void corrupt_copy(struct slice file, size_t index, size_t count, struct slice edits, struct buf *out);

#endif
