/* Sort keys: strings of bytes that compare as the terms that were appended to them do. Pure. */
#ifndef MIME_SORT_KEY_H
#define MIME_SORT_KEY_H

#include "base/buf.h"

enum { SORT_KEY_TEXT_MAX = 512 }; /* bytes of a text that are compared */

void sort_key_number(struct buf *key, uint64_t n);
void sort_key_time(struct buf *key, int64_t time);
/* Appends a text as i;unicode-casemap (RFC 5051) compares it. Invalid UTF-8 stays as it is. */
void sort_key_casemap(struct slice text, struct buf *out);
/* Makes a term of the text that was appended since the key had the length `from`. */
void sort_key_text_end(struct buf *key, size_t from);
/* Reverses the order of the terms since then. */
void sort_key_reverse(struct buf *key, size_t from);

#endif
