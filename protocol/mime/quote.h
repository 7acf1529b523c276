/* Quoted strings and comments (RFC 5322 3.2), which IMAP's strings (RFC 9051 4.3) are quoted like. */
#ifndef MIME_QUOTE_H
#define MIME_QUOTE_H

#include "base/buf.h"

/* IMAP's string: quoted when it can be, else a literal. utf8: 8-bit text may be quoted. */
void imap_write_string(struct buf *out, bool utf8, struct slice s);
/* Octets of a literal. It has no NULs (RFC 9051 9, CHAR8): there is 0x80 in their places, so that its length stays. */
void imap_write_octets(struct buf *out, struct slice s);
/* Behind the comment, with those in it, that begins at `at`; the end when it is not closed. */
size_t comment_end(struct slice s, size_t at);

#endif
