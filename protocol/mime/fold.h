/* Folding of header lines that exceed the limit of RFC 5322 2.1.1. Pure. */
#ifndef MIME_FOLD_H
#define MIME_FOLD_H

#include "base/buf.h"

enum { MIME_LINE_MAX = 998 }; /* bytes, without the line end */

/* Appends the header with its long lines folded (RFC 5322 2.2.3); all other bytes are copied. Lines are folded at existing white
 * space. Where there is none, a space is inserted: after a separator if possible, and never inside a UTF-8 character or a quoted-pair.
 * White space that would fill a line of its own is dropped.
 *
 * Lines that are not part of a field stay long. So do fields that start with "--", because the first piece could be a delimiter,
 * and From, Sender and their Resent- forms if folding would change an address in them. */
void header_fold(struct slice header, struct buf *out);

#endif
