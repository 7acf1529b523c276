/* An entry of the cold index: what message lists need of a cold message. Pure.
 *
 * A long header is abridged: the values of bulky fields that lists do not show are overwritten with filler, which compresses to
 * almost nothing. Its length and all other bytes stay, so that readers of the other fields need no special case.
 *
 *    0  u8   version, 1
 *    1  u32  length of the header, little-endian
 *    5  u16  length of the preview
 *    7  ...  header and preview, as raw DEFLATE (RFC 1951) with the preset dictionary of cold_entry.c
 *
 * Version 2 adds the first 8 KiB of the message's summary to that dictionary, because both have the addresses, the subject and the
 * identifiers. Runs of filler and of base64, which DEFLATE encodes poorly, are each replaced by one byte of filler.
 *
 *    7  u32  low half of XXH3 of that part of the summary
 *   11  ...  LEB128 length of the runs
 *       ...  runs: LEB128 of 2 * length for filler; of 2 * n + 1 for base64, and the n bytes that it encodes
 *       ...  the rest of header and preview, as raw DEFLATE */
#ifndef NODE_SEARCH_COLD_COLD_ENTRY_H
#define NODE_SEARCH_COLD_COLD_ENTRY_H

#include "base/auto.h"
#include "base/buf.h"
#include "base/mem.h"
#include "protocol/read_hint.h"

enum {
    COLD_HEADER_MAX = 64 * 1024, /* of a longer header, only this much is kept */
    COLD_PREVIEW_MAX = 1024,
};

/* Both are references. */
struct cold_entry {
    struct bytes *header;
    struct bytes *preview; /* protocol/mime/preview.h. NULL: empty or unknown */
};
void cold_entry_close(struct cold_entry *e);

/* Header and preview must be within their limits, and the header is not empty. Version 1 if the summary is empty; otherwise
 * version 2, which only the same summary decodes. Without e_r, only version, lengths and summary are checked. */
void cold_entry_encode(struct slice header, struct slice preview, struct slice summary, struct buf *out);
bool cold_entry_decode(struct slice in, struct slice summary, struct cold_entry *e_r);

/* Does an entry's header have all the fields that the reader needs? Without a hint: is it unabridged? */
bool cold_header_suffices(struct slice header, const struct read_hint *hint);

#endif
