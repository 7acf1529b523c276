/* Charsets of mail to UTF-8, in portions. */
#ifndef MIME_CHARSET_H
#define MIME_CHARSET_H

#include "protocol/mime/charset_label.h"
#include "protocol/mime/jis.h"

#include <iconv.h>

/* Takes over all charsets that need iconv. `feed` and `end` return false if some bytes were not of the charset. */
struct charset_delegate {
    struct charset_stream *(*open)(struct slice label, bool is_known); /* NULL: iconv does not know it */
    bool (*feed)(struct charset_stream *s, struct slice in, struct buf *out);
    bool (*end)(struct charset_stream *s, struct buf *out);
    void (*close)(struct charset_stream *s);
    /* As words_decode_local (words.h). A sender could otherwise cause a request for every few bytes. */
    void (*words)(struct slice in, bool is_strict, struct buf *out);
};
/* NULL, or set before other threads start. maild has one, so there the functions below may wait for a parser process. */
extern const struct charset_delegate *charset_delegate;

struct charset {
    bool is_utf8, is_jis, is_cp949, is_cp1252;
    bool is_delegated; /* also if the delegate does not know it */
    bool may_combine;  /* iconv may hold a letter back, to combine it with a following accent */
    bool is_ascii;     /* is_utf8, and bytes that are not UTF-8 are windows-1252 */
    bool had_errors;   /* some bytes were not of this charset */
    struct jis jis;
    struct charset_stream *stream; /* of the delegate, */
    iconv_t iconv;                 /* or else this, unless is_utf8 or is_cp1252 */
    struct buf in;                 /* not converted yet: the beginning of a character */
};

/* name: a label (charset_label.h); empty is us-ascii. 0 or ERR_NOTFOUND. */
int charset_open(struct charset *c, struct slice name);
int charset_open_local(struct charset *c, struct slice name); /* without the delegate */
void charset_feed(struct charset *c, struct slice in, struct buf *out);
/* The text is over: an incomplete character becomes U+FFFD, shift states go. Usable again. */
void charset_end(struct charset *c, struct buf *out);
/* False if charset_end would neither append anything nor find an error. Not with a delegate. */
bool charset_is_pending(const struct charset *c);
void charset_close(struct charset *c);

#endif
