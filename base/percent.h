/* Percent-encoding (RFC 3986 section 2.1). Pure; any thread. */
#ifndef BASE_PERCENT_H
#define BASE_PERCENT_H

#include "base/buf.h"

#define PERCENT_ALNUM "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define PERCENT_UNRESERVED PERCENT_ALNUM "-._~" /* RFC 3986 section 2.3 */
#define PERCENT_FORM PERCENT_ALNUM "-._"        /* for application/x-www-form-urlencoded */

/* Appends the text. Every byte that is not in `keep` is written as %XX, in upper case. */
void percent_encode(struct slice text, const char *keep, struct buf *out);

/* Writes *n_r bytes, at most text.n, to `out`, which may be text.p. "+" is not special, and the result may contain NUL.
 * Returns false if a "%" is not followed by two hexadecimal digits; such a "%" is copied, and the rest is still decoded. */
bool percent_decode(struct slice text, uint8_t *out, size_t *n_r);
/* The same, but appends to a buffer. */
bool percent_decode_append(struct slice text, struct buf *out);

#endif
