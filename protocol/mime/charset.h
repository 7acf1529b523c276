/* Charsets of mail to UTF-8, in portions. */
#ifndef MIME_CHARSET_H
#define MIME_CHARSET_H

#include "protocol/mime/charset_label.h"
#include "protocol/mime/jis.h"

#include <iconv.h>

struct charset {
    bool is_utf8, is_jis, is_cp949;
    bool is_ascii;   /* is_utf8, and bytes that are not UTF-8 are windows-1252 */
    bool had_errors; /* some bytes were not of this charset */
    struct jis jis;
    iconv_t iconv; /* unless is_utf8 */
    struct buf in; /* not converted yet: the beginning of a character */
};

/* name: a label (charset_label.h); empty is us-ascii. 0 or ERR_NOTFOUND. */
int charset_open(struct charset *c, struct slice name);
void charset_feed(struct charset *c, struct slice in, struct buf *out);
/* The text is over: an incomplete character becomes U+FFFD, shift states go. Usable again. */
void charset_end(struct charset *c, struct buf *out);
void charset_close(struct charset *c);

#endif
