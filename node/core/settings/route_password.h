/* Quoted passwords in queue.routes: password="two words", with \" and \\ as escapes. Quotes count only around a space or a
 * semicolon, because earlier releases took them as part of the password. Pure. */
#ifndef NODE_SETTINGS_ROUTE_PASSWORD_H
#define NODE_SETTINGS_ROUTE_PASSWORD_H

#include "base/buf.h"

/* The length of `text` up to the first of `separators` that is not inside a quoted password. */
size_t route_text_span(struct slice text, const char *separators);
/* The length of the first word. A semicolon is part of an unquoted password, unless a space and another route follow. */
size_t route_word_length(struct slice text);
/* Appends the password that `value`, which follows "password=", stands for. */
void route_password_read(struct slice value, struct buf *out);
void route_password_write(struct slice password, struct buf *out); /* the reverse */

#endif
