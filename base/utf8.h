/* UTF-8 (RFC 3629): no overlong forms, no surrogates, nothing above U+10FFFF. */
#ifndef BASE_UTF8_H
#define BASE_UTF8_H

#include "base/buf.h"

enum { UTF8_INCOMPLETE = 0, UTF8_INVALID = -1 };

/* Length of the character that p starts with and its code point; UTF8_INCOMPLETE when the n bytes are a valid beginning
 * of one; UTF8_INVALID otherwise. n > 0. */
int utf8_step(const uint8_t *p, size_t n, int32_t *code_r);
bool utf8_valid(struct slice s);
/* Takes the first character off `rest`, which is not empty. If no valid one begins there, takes one byte, and *code_r is -1. */
struct slice utf8_take(struct slice *rest, int32_t *code_r);
/* The longest beginning of at most `max` bytes that does not end inside a character. */
struct slice utf8_cut(struct slice s, size_t max);
/* Whether the code point is -1, a C0 or C1 control, DEL, or the line or paragraph separator. */
bool utf8_is_control(int32_t code);
bool utf8_is_line(struct slice s);             /* valid, and without such characters */
void utf8_append_replacement(struct buf *out); /* U+FFFD */

#endif
