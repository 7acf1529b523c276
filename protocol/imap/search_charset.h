/* The charset of search strings (RFC 9051 6.4.4): converts them to UTF-8. */
#ifndef PROTOCOL_IMAP_SEARCH_CHARSET_H
#define PROTOCOL_IMAP_SEARCH_CHARSET_H

#include "base/mem.h"
#include "protocol/mime/charset.h"

/* Converts *text in place; a converted text is in the arena. charset: the command's, or NULL if it names none.
 * Returns false if the text is not valid UTF-8 and its meaning is not plain. */
bool search_charset_convert(struct charset *charset, struct arena *a, struct slice *text);

#endif
