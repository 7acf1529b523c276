/* Header fields and text bodies from untrusted text. Whatever the input, a field is written as exactly one field, with CRLF line
 * ends and no line above 998 bytes. Pure. */
#ifndef MIME_COMPOSE_H
#define MIME_COMPOSE_H

#include "base/buf.h"

enum { MIME_FIELD_NAME_MAX = 900 }; /* leaves room for the colon on a line */

/* Appends valid UTF-8 on one line, trimmed, from at most max bytes of text. A line break with the white space around it becomes one
 * space, as does any other control character except a tab. */
void mime_line_write(struct slice text, size_t max, struct buf *out);
/* RFC 5322 3.2.3 and RFC 6532. */
bool mime_is_dot_atom(struct slice s);
/* local@domain, with the local part quoted if it needs that. */
void mime_addr_spec_write(struct slice local, struct slice domain, struct buf *out);
/* A display name, as a quoted string or as RFC 2047 words; nothing if the text is blank. */
void mime_phrase_write(struct slice text, struct buf *out);
/* A parameter of Content-Type or Content-Disposition, with the ";" before it and on lines of its own. A value that is long or not
 * ASCII is written by RFC 2231. name: a token of at most 100 bytes. */
void mime_param_write(struct slice name, struct slice text, struct buf *out);

/* An unstructured field, with RFC 2047 words where they are needed. name: valid, at most MIME_FIELD_NAME_MAX bytes. */
void mime_text_field_write(struct slice name, struct slice text, struct buf *out);
/* A structured field: the value is folded but not encoded. */
void mime_raw_field_write(struct slice name, struct slice value, struct buf *out);
/* A field with one mailbox. display_name is text and may be empty. */
void mime_mailbox_field_write(struct slice name, struct slice display_name, struct slice address, struct buf *out);

/* Appends text with CRLF for every line end, and at its end. NUL becomes a space. */
void mime_lines_write(struct slice text, struct buf *out);
/* Content-Type, Content-Transfer-Encoding, the empty line and the text, all in 7 bits. No line of it starts with "--". */
void mime_text_part_write(struct slice text, struct buf *out);

#endif
