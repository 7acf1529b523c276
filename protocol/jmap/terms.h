/* The words and phrases of a search string (RFC 8621 section 4.4.1). Pure. */
#ifndef PROTOCOL_JMAP_TERMS_H
#define PROTOCOL_JMAP_TERMS_H

#include "base/buf.h"

/* Takes the next word or phrase off the text, and replaces `term` with it. It is never empty. False: there is none. */
bool jmap_term_next(struct slice *text, struct buf *term);
/* The length of the white space or control character that the text begins with, or 0. */
size_t jmap_blank_length(struct slice text);

#endif
