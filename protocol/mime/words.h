/* Encoded words as RFC 2047 has them; text_decode_words (text.h) is the tolerant decoder. Pure. */
#ifndef MIME_WORDS_H
#define MIME_WORDS_H

#include "base/buf.h"

/* Decodes only words that contain no white space, and are set off by white space or by the parentheses of a comment (section 5).
 * Drops the control characters that they encode. */
void words_decode_strict(struct slice in, struct buf *out);
/* That or text_decode_words, without the delegate of charset.h. */
void words_decode_local(struct slice in, bool is_strict, struct buf *out);

#endif
