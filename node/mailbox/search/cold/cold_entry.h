/* An entry of the cold index: what message lists need of a cold message. Pure.
 *
 * A long header is abridged: the values of bulky fields that lists do not show are overwritten with filler, which compresses to
 * almost nothing. Its length and all other bytes stay, so that readers of the other fields need no special case.
 *
 *    0  u8   version, 1
 *    1  u32  length of the header, little-endian
 *    5  u16  length of the preview
 *    7  ...  header and preview, as raw DEFLATE (RFC 1951) with the preset dictionary of cold_entry.c */
#ifndef NODE_SEARCH_COLD_COLD_ENTRY_H
#define NODE_SEARCH_COLD_COLD_ENTRY_H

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

/* Both must be within their limits, and the header is not empty. */
void cold_entry_encode(struct slice header, struct slice preview, struct buf *out);
bool cold_entry_decode(struct slice in, struct cold_entry *e_r);

/* Does an entry's header have all the fields that the reader needs? Without a hint: is it unabridged? */
bool cold_header_suffices(struct slice header, const struct read_hint *hint);

#endif
