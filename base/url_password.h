/* Removal of the passwords in URLs (RFC 3986 section 3.2.1) from text that leaves the program: errors, the log, and audit and
 * trace records. The text may be a sentence, and the URL in it may be malformed or cut off. Pure; any thread. */
#ifndef BASE_URL_PASSWORD_H
#define BASE_URL_PASSWORD_H

#include "base/buf.h"

/* The position of the first such password, or text.n. */
[[nodiscard]] size_t url_password_find(struct slice text);
/* Replaces each password with "***". Returns `text` itself if it has none. Otherwise the result is followed by a NUL, and is
 * valid until `scratch` is changed or closed. */
[[nodiscard]] struct slice url_passwords_hide(struct slice text, struct buf *scratch);

#endif
